// What the manual says about SQL clients, with DBeaver's own driver. It needs Java 25 and Maven.
import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { startNode } from '../../src/index.ts';
import { IS_FULL_RUN } from '../support/full-run.ts';
import { freeAddress } from '../support/launch/free-port.js';
import { INSTALLING } from '../support/processes/packages.ts';
import { runCommand } from '../support/processes/processes.ts';
import { PATIENT } from '../support/processes/three-nodes.ts';
import { directoryForTest } from '../support/temporary-directory.ts';
import { interoperabilityRequired } from './peers.ts';

const PAGE = readFileSync(new URL('../../docs/operate/sql-client.md', import.meta.url), 'utf8');
const [URL_OF_PAGE] = /jdbc:dbeaver:[^`]+/.exec(PAGE) ?? [''];

const source = (name: string): string => fileURLToPath(new URL(`dbeaver/${name}`, import.meta.url));

test.runIf(IS_FULL_RUN)(
  'the driver reads with a read-only token, within the limits of the manual',
  async ({ skip }) => {
    const root = directoryForTest('dbeaver');
    const copy = ['dependency:copy-dependencies', `-DoutputDirectory=${root}`];
    const installed = await runCommand(
      ['mvn', '-q', '-B', '-f', source('pom.xml'), ...copy],
      INSTALLING,
    );
    skip(installed.code !== 0 && !interoperabilityRequired, 'Maven cannot install the driver');
    expect(installed).toMatchObject({ code: 0 });

    const [http, full] = [await freeAddress(), randomBytes(32).toString('hex')];
    await using node = await startNode({
      dir: join(root, 'node'),
      address: await freeAddress(),
      http: { address: http, tokens: [full] },
      ...PATIENT,
    });
    await node.ready();
    await node
      .database('app')
      .executeMultiple(`CREATE TABLE item (id INTEGER PRIMARY KEY, name TEXT, photo BLOB);
    CREATE INDEX item_name ON item (name); CREATE TABLE part (item INTEGER REFERENCES item (id));
    INSERT INTO item VALUES (1, 'lamp', x'00ff')`);
    const readOnly = await node.cluster.tokens.add('analyst', { databases: 'app', readOnly: true });
    const url = URL_OF_PAGE.replace('https://n1:8080', `http://${http}`);
    const java = ['java', '-XX:TieredStopAtLevel=1', '-cp', join(root, '*'), source('Client.java')];
    const { output } = await runCommand([...java, url, readOnly, full], {
      limitMs: INSTALLING.limitMs,
    });
    expect(output.trim().split('\n')).toEqual([
      'tables: item,part',
      'columns: id,name,photo',
      'primary key: ',
      'foreign keys: item',
      'indexes: item_name',
      'query: lamp',
      'large integer: 9007199254740993',
      'blob: {base64=AP8}',
      'hex: 00FF',
      expect.stringMatching(/^read-only write: fails with the token is read-only/),
      'wrong token: fails with Authentication required',
      expect.stringMatching(/^begin: fails with .*remove BEGIN/),
      expect.stringMatching(/^rollback: fails/),
      'after rollback: lamp',
      'written blob: text',
    ]);
  },
);
