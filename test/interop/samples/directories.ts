import { existsSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { setTimeout as delay } from 'node:timers/promises';
import type { Database } from '../../../src/index.ts';
import { eventually } from '../../support/processes/processes.ts';
import { succeed } from '../earlier-releases.ts';
import { KEY, type Sample, STORED_ADDRESSES } from './sample.ts';
import type { SampleWriter } from './sample-writer.ts';

/* Data directories of killed nodes, and their backups. The database `app` has numbered items. */

export const SCHEMA = [
  'create table item (id integer primary key, name text unique, weight real, data blob)',
  'create virtual table search using fts5 (name)',
  'create trigger indexed after insert on item begin insert into search values (new.name); end',
  'create table bulk (data blob)',
];

/** The number of items in the file `app.sqlite`, and in everything else. */
export const ITEMS_IN_FILE = 20;
export const ITEMS = 40;

/** The longest interval of backups. */
export const BACKUP_HOURS = 366 * 24;

/** Every tenth item needs an overflow page. */
export function item(id: number) {
  const data = id.toString(16).padStart(id % 10 === 0 ? 10_000 : 100, 'a');
  return { id, name: `Zoë ${id}`, weight: id + 0.25, data };
}

export async function addItems(db: Database, first: number, last: number): Promise<void> {
  for (let id = first; id <= last; id++) {
    const { name, weight, data } = item(id);
    const values = [id, name, weight, Buffer.from(data, 'hex')];
    await db.execute('insert into item values (?, ?, ?, ?)', values);
  }
}

function filesIn(directory: string): string[] {
  return existsSync(directory) ? readdirSync(directory, { recursive: true, encoding: 'utf8' }) : [];
}

export async function untilFile(directory: string, name: RegExp): Promise<void> {
  await eventually(`${name}`, async () => filesIn(directory).find((each) => name.test(each)));
}

export const FINISHED_BACKUP = /^[^.]+\/quorate-backup\.json$/;

/** Waits until the log beside scheduled backups has the entry with this index. */
export async function untilArchived(backups: string, index: number): Promise<void> {
  const hasEntry = (name: string): boolean =>
    Number(/^[^.]+\/log-\d+-(\d+)-.*\.gz$/.exec(name)?.[1]) >= index;
  await eventually('the archived log', async () => filesIn(backups).find(hasEntry));
}

/** Adds about 50 KB to the log. It rewrites the same pages each time, since encrypted samples cannot be compressed. */
async function churn(db: Database): Promise<void> {
  await db.execute("update bulk set data = printf('%.48000c', char(unicode(data) % 26 + 65))");
}

async function writeNode(writer: SampleWriter, keyFile?: string): Promise<void> {
  const [directory, backups] = [join(writer.folder, 'n1'), join(writer.folder, 'backups')];
  const key = keyFile === undefined ? [] : ['--key-file', keyFile];
  let node = await writer.start(key);
  const db = writer.connect('app');
  for (const statement of SCHEMA) await db.execute(statement);
  await addItems(db, 1, ITEMS_IN_FILE);
  if (keyFile === undefined) {
    const file = join(writer.folder, 'app.sqlite');
    const backup = ['backup', '-s', node.address, 'app', file];
    await succeed([process.execPath, writer.release.program, ...backup]);
  }
  await addItems(db, ITEMS_IN_FILE + 1, ITEMS - 5);
  await db.execute("insert into bulk values ('A')");
  // A checkpoint of the page file is due after 16 MiB of log, of which this is the most.
  const hasPageFile = writer.isSince('0.1.0-build-3');
  for (let i = 0; hasPageFile && i < 285; i++) await churn(db);
  await node.stop();

  // Snapshots let the node delete that log. They must not get far beyond the checkpoint, or it would be useless.
  node = await writer.start([...key, '--snapshot-threshold', '3', '--snapshot-trailing', '4']);
  while (!existsSync(join(directory, 'quorate-checkpoint')) && hasPageFile) {
    await churn(db);
    await delay(100);
  }
  await db.execute('delete from bulk');
  await untilFile(directory, /^snapshot-.*\d$/);
  await node.stop();

  const hasBackups = writer.isSince('0.1.0-build-2');
  const schedule = ['--backup-every', `${BACKUP_HOURS}h`, '--backup-to', backups];
  if (keyFile !== undefined) schedule.push('--backup-key-file', keyFile);
  node = await writer.start(hasBackups ? [...key, ...schedule] : key);
  if (hasBackups) await untilFile(backups, FINISHED_BACKUP);
  // These are only in the open segment, and in the archived log.
  await addItems(db, ITEMS - 4, ITEMS);
  if (hasBackups) await untilArchived(backups, (await db.cluster.status(node.address)).commit);
  writer.note('written-at', Date.now());
}

export const PLAIN: Sample = {
  name: 'plain',
  since: '0.1.0-build-1',
  write: (writer) => writeNode(writer),
};

export const ENCRYPTED: Sample = {
  name: 'encrypted',
  since: '0.1.0-build-4',
  write(writer) {
    const keyFile = join(writer.folder, 'key');
    writeFileSync(keyFile, KEY, { mode: 0o600 });
    return writeNode(writer, keyFile);
  },
};

/** Three voters. The third has missed half of the items. */
export const CLUSTER: Sample = {
  name: 'cluster',
  since: '0.1.0-build-1',
  async write(writer) {
    const joins = ['--join', STORED_ADDRESSES[0]];
    await writer.start();
    await writer.start(joins, 1);
    const third = await writer.start(joins, 2);
    const db = writer.connect('app');
    await eventually('three voters', async () => {
      const members = await db.cluster.members();
      return members.filter(({ role }) => role === 'voter').length === 3 || undefined;
    });
    for (const statement of SCHEMA) await db.execute(statement);
    await addItems(db, 1, ITEMS / 2);
    await third.stop('SIGKILL');
    await addItems(db, ITEMS / 2 + 1, ITEMS);
  },
};
