import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { connect, type Database, type RowChange } from '../../src/index.ts';
import { IS_FULL_RUN } from '../support/full-run.ts';
import { lead, votersAmong } from '../support/processes/members.ts';
import { freePort, NodeProcess } from '../support/processes/processes.ts';
import { directoryForFile } from '../support/temporary-directory.ts';
import { buildRelease, PREVIOUS_RELEASE } from './earlier-releases.ts';

const root = directoryForFile('row-log-upgrade');
const nodes: NodeProcess[] = [];
const clients: Database[] = [];

afterAll(async () => {
  await Promise.all(clients.map((client) => client.close()));
  await Promise.all(nodes.map((node) => node.stop('SIGKILL')));
});

function brief({ old, new: row }: RowChange): string {
  return `${old?.v ?? ''}>${row?.v ?? ''}`;
}

/** Returns the list to which the changes of `item` are added. An error is added too. */
function listen(db: Database, after: number): string[] {
  const heard: string[] = [];
  const run = async (): Promise<void> => {
    for await (const change of db.changes({ rows: ['item'], after })) heard.push(brief(change));
  };
  run().catch((error: unknown) => heard.push(String(error)));
  return heard;
}

test.runIf(IS_FULL_RUN)(
  'listeners of both releases get each change once, whichever release leads',
  async () => {
    const { program, library: earlier } = await buildRelease(
      PREVIOUS_RELEASE,
      join(root, 'release'),
    );
    const ports = [await freePort(), await freePort(), await freePort()];
    const servers = ports.map((port) => `127.0.0.1:${port}`);
    const start = async (i: number, program?: string): Promise<void> => {
      const joins = i === 0 ? [] : ['--join', servers[0]];
      nodes[i] = NodeProcess.inPlace(ports[i], join(root, `n${i}`), joins, program);
      await nodes[i].start();
    };
    for (const i of ports.keys()) await start(i, program);
    await votersAmong(servers.join(), 3);
    const [old, db] = [earlier.connect, connect].map((open) => open({ servers, database: 'app' }));
    clients.push(old, db);

    // The earlier release begins the log.
    await old.executeMultiple(`create table item (id integer primary key, v text unique);
    create table other (v); insert into item values (1, 'first'); insert into other values (1)`);
    let after = 0;
    for await (const { index } of old.changes({ rows: ['item', 'other'], after: 0 })) {
      after = index;
      if (after > 0) break;
    }
    const heard = [listen(old, after), listen(db, after)];
    const expected: string[] = [];
    let last = 'first';
    /** Writes, changes the schema, and writes again. */
    const turn = async (name: string, change: string): Promise<void> => {
      await db.execute('update item set v = ?', [`${name} 1`]);
      await db.executeMultiple(`begin; ${change}; commit`);
      await db.execute('replace into item (id, v) values (1, ?)', [`${name} 2`]);
      expected.push(`${last}>${name} 1`, `${name} 1>`, `>${name} 2`);
      last = `${name} 2`;
      await expect.poll(() => heard, { timeout: 60_000 }).toEqual([expected, expected]);
    };
    const rebuild = `create table copy (id integer primary key, v text unique);
    insert into copy select id, v from item; drop table item; alter table copy rename to item`;
    await turn('old', 'alter table item add column a');

    await nodes[1].stop();
    await start(1);
    await lead(db, servers[1]);
    await turn('new', rebuild);
    await lead(db, servers[0]);
    await turn('old again', 'alter table item add column b default 1');
    await lead(db, servers[1]);
    await turn('new again', 'alter table item drop column b');
    for (const client of [old, db]) {
      const late = listen(client, after);
      await expect.poll(() => late).toEqual(expected);
    }

    // This release overflows the log with another table, and leaves a tombstone for the last change of `item`.
    const { value: present } = await db.changes({ rows: ['item'], after: 0 }).next();
    await db.execute('update other set v = zeroblob(999000)');
    for (let i = 0; i < 18; i++) await db.execute('update other set v = v');
    await db.execute("update item set v = 'quiet'");
    await expect.poll(() => heard[1].at(-1), { timeout: 60_000 }).toBe(`${last}>quiet`);
    const resumed = listen(db, present.index);
    await expect.poll(() => resumed).toEqual([`${last}>quiet`]);
  },
);
