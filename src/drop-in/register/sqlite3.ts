/* What `quorate/register` puts in place of the package `sqlite3`: `quorate/sqlite3`, with a database for each file. */
import { resolve } from 'node:path';
import {
  asRegistered,
  CallbackDatabase,
  cachedOf,
  OPEN_MODES,
  type OpenedDatabase,
  openInMemory,
  writeWithToken,
} from '../../adapters/index.ts';
import { type ClusterClient, openConfiguredClient } from '../../app/index.ts';
import type { Database as QuorateDatabase } from '../../client/index.ts';
import { QuorateError, RESULT_CODES } from '../../common/base/index.ts';
import { absolutePath } from '../../common/platform/index.ts';
import {
  activity,
  admitBackup,
  Bridge,
  fileOf,
  noteOpened,
  replicatedFile,
  resultOf,
  withLocalDatabases,
} from '../bridge/index.ts';
import { catchUp } from '../catch-up.ts';
import { DatabaseGuard } from '../guards/index.ts';

export const {
  OPEN_READONLY,
  OPEN_READWRITE,
  OPEN_CREATE,
  OPEN_URI,
  OPEN_FULLMUTEX,
  OPEN_SHAREDCACHE,
  OPEN_PRIVATECACHE,
} = OPEN_MODES;

export const {
  OK,
  ERROR,
  INTERNAL,
  PERM,
  ABORT,
  BUSY,
  LOCKED,
  NOMEM,
  READONLY,
  INTERRUPT,
  IOERR,
  CORRUPT,
  NOTFOUND,
  FULL,
  CANTOPEN,
  PROTOCOL,
  EMPTY,
  SCHEMA,
  TOOBIG,
  CONSTRAINT,
  MISMATCH,
  MISUSE,
  NOLFS,
  AUTH,
  FORMAT,
  RANGE,
  NOTADB,
} = RESULT_CODES;

class ClusterDatabase extends CallbackDatabase {
  constructor(filename: string, ...rest: unknown[]) {
    const [mode] = rest;
    const mustExist = typeof mode === 'number' && (mode & OPEN_CREATE) === 0;
    // A later attempt to open the file may follow a change of the working directory.
    const { path } = fileOf(filename);
    const absolute = path && absolutePath(path);
    super(() => open(absolute, mustExist).then(asRegistered), filename, rest, {
      driverDefaults: true,
    });
    this.on('newListener', refuseChangeEvent);
  }
}

/** The event is never emitted, so a cache that relies on it would go stale. */
function refuseChangeEvent(event: unknown): void {
  if (event !== 'change') return;
  const text =
    "Quorate cannot emit the event 'change', because statements run on the cluster's leader: use Quorate's change data capture, or leave this file out of QUORATE_FILES";
  throw new QuorateError('NOT_SUPPORTED', text);
}

Object.defineProperty(ClusterDatabase, 'name', { value: 'Database' });

export const Database: typeof ClusterDatabase = withLocalDatabases(ClusterDatabase, {
  name: 'sqlite3',
  exported: 'Database',
  pathOf: (given) => (typeof given === 'string' ? fileOf(given).path : undefined),
});
Database.prototype.constructor = Database;

/** How long opening a new file waits for a leader, in ms. */
const OPEN_MS = 30_000;

/** This driver does not block, so it has a client on the program's own thread, even if the bridge's thread has a node. */
let client: ClusterClient | undefined;
let records: QuorateDatabase | undefined;

async function open(path: string | undefined, mustExist: boolean): Promise<OpenedDatabase> {
  if (path === undefined)
    return { ...(await openInMemory()), admitBackup: (copy) => admitBackup(copy, undefined) };
  noteOpened();
  const file = replicatedFile(path, mustExist, OPEN_MS);
  const name = resultOf<'admit'>(await Bridge.get().request('admit', [file]));
  const { consistency } = file.settings;
  client ??= openConfiguredClient(file.settings, { keepsAlive: false });
  records ??= client.database(file.settings.filesDatabase, {});
  const database = client.database(name, { consistency });
  const { standbyToken } = file.instance;
  if (standbyToken !== undefined) writeWithToken(database, standbyToken);
  if (consistency === 'session') await catchUp(database);
  return {
    database,
    guard: new DatabaseGuard(database, file, records),
    reportBusy: activity.reporter(),
    settleOutcomes: true,
    resumesTransactions: true,
    admitBackup: (copy) => admitBackup(copy, name),
    close: () => database.close(),
  };
}

export const cached = cachedOf(Database, (filename) => {
  const { path } = fileOf(filename);
  return path === undefined ? undefined : resolve(path);
});

export function verbose(): object {
  return { ...OPEN_MODES, ...RESULT_CODES, Database, cached, verbose };
}
