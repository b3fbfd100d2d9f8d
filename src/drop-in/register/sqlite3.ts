/* What `quorate/register` puts in place of the package `sqlite3`: `quorate/sqlite3`, with a database for each file. */
import { resolve } from 'node:path';
import {
  CallbackDatabase,
  cachedOf,
  OPEN_MODES,
  type OpenedDatabase,
  openInMemory,
} from '../../adapters/index.ts';
import { type ClusterClient, openClient } from '../../app/index.ts';
import { QuorateError, RESULT_CODES } from '../../common/base/index.ts';
import {
  Bridge,
  fileOf,
  replicatedFile,
  resultOf,
  type Settings,
  withVariableNames,
} from '../bridge/index.ts';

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

export class Database extends CallbackDatabase {
  constructor(filename: string, ...rest: unknown[]) {
    const [mode] = rest;
    const mustExist = typeof mode === 'number' && (mode & OPEN_CREATE) === 0;
    super(() => open(filename, mustExist), filename, rest);
  }
}

/** This driver does not block, so it has a client on the program's own thread, even if the bridge's thread has a node. */
let client: ClusterClient | undefined;

const FIRST_TRY_MS = 1_000;

/** The first call also tries to connect, so that wrong TLS settings are reported here, by the names of their variables. */
async function clientOf({ servers, tls }: Settings): Promise<ClusterClient> {
  if (client !== undefined) return client;
  try {
    client = openClient({ servers, tls, keepsAlive: false });
    await client.cluster.leader({ timeoutMs: FIRST_TRY_MS });
    return client;
  } catch (error) {
    throw error instanceof QuorateError ? withVariableNames(error) : error;
  }
}

async function open(filename: string, mustExist: boolean): Promise<OpenedDatabase> {
  const { path } = fileOf(filename);
  if (path === undefined) return { ...(await openInMemory()), admitBackup: backupCheck(undefined) };
  const file = replicatedFile(path, mustExist);
  const name = resultOf<'admit'>(await Bridge.get().request('admit', [file]));
  const { consistency } = file.settings;
  const database = (await clientOf(file.settings)).database(name, { consistency });
  const admitBackup = backupCheck(name);
  return { database, settleOutcomes: true, admitBackup, close: () => database.close() };
}

function backupCheck(source: string | undefined): (path: string) => Promise<void> {
  return async (path) => {
    resultOf(await Bridge.get().request('admitBackup', [replicatedFile(path, false), source]));
  };
}

export const cached = cachedOf(Database, (filename) => {
  const { path } = fileOf(filename);
  return path === undefined ? undefined : resolve(path);
});

export function verbose(): object {
  return { ...OPEN_MODES, ...RESULT_CODES, Database, cached, verbose };
}
