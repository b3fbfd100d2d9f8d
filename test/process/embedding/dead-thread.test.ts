import { appendFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { afterAll, expect, test } from 'vitest';
import { Program } from '../../support/processes/program.ts';
import { install } from './package-copy.ts';

afterAll(() => Program.killAll());

test.each(['consensus-thread', 'sql-thread'])(
  'if the %s dies, the log and the event `stopped` say why',
  async (thread) => {
    const { installed, dir, address } = await install();
    appendFileSync(
      join(installed, `dist/app/${thread}.js`),
      "\nnew BroadcastChannel('faults').onmessage = ({ data }) => { throw new Error(data); };",
    );
    const file = join(installed, 'program.js');
    writeFileSync(
      file,
      `import { startNode } from 'quorate';
      const node = await startNode(${JSON.stringify({ dir, address })});
      await node.database('app').execute('CREATE TABLE t (a)');
      node.on('stopped', ({ reason }) => {
        console.log(reason);
        process.exit(1);
      });
      new BroadcastChannel('faults').postMessage('an injected fault');`,
    );
    expect(await new Program([process.execPath, file]).finish()).toMatchObject({
      stdout: 'an injected fault\n',
      stderr: expect.stringMatching(/quorate error: .*thread has died.*an injected fault/),
    });
  },
);
