import { createHash } from 'node:crypto';
import { closeSync, openSync, readSync, statSync } from 'node:fs';
import { getPriority, setPriority } from 'node:os';
import process from 'node:process';
import { parentPort, workerData } from 'node:worker_threads';
import { LIMITS, messageOf, must, PAGE_SIZE_BYTES, QuorateError } from '../../common/base/index.ts';
import { StoredFile } from '../../common/platform/index.ts';
import { type Engine, InternalSql } from '../../core/engine/index.ts';
import { filePages, type PageSource } from '../../core/pages/index.ts';
import { createEngine } from '../../host/index.ts';
import type { CheckedFile, CheckThreadData } from './check-files.ts';

// Worker thread that hashes and checks the files of a backup. It runs with low priority.

/** Read buffer that is reused for all files, since a backup may have thousands of small ones. */
const chunk = new Uint8Array(256 * PAGE_SIZE_BYTES);
const LOW_PRIORITY = 15;

function pagesOf(file: StoredFile): PageSource {
  return filePages(file.sizeBytes / PAGE_SIZE_BYTES, (page, target) => {
    bytesRead[0] += PAGE_SIZE_BYTES;
    if (file.read((page - 1) * PAGE_SIZE_BYTES, target) === PAGE_SIZE_BYTES) return;
    throw new QuorateError('BACKUP_DAMAGED', `the database file is truncated at page ${page}`);
  });
}

/** The SQLite instance for all checks, since each instance takes megabytes. It is replaced if a check throws. */
let shared: Engine | undefined;

/** A row that claims to be larger than its file is damage, which the integrity check reports. */
const LARGE_ROW = 'select name, mx_payload from dbstat where mx_payload between ? and ? limit 1';

type Findings = Pick<CheckedFile, 'problem' | 'largeRow'>;

function inspect(sql: InternalSql, fileBytes: number): Findings {
  if (findsLargeRows && fileBytes > LIMITS.valueBytes) {
    const row = sql.first(LARGE_ROW, LIMITS.valueBytes + 1, fileBytes);
    if (row !== undefined)
      return { problem: undefined, largeRow: { table: String(row[0]), bytes: Number(row[1]) } };
  }
  const statement = must(sql.connection.prepare('pragma integrity_check'));
  const result = statement.step() ? statement.text(0) : 'integrity_check returned no result';
  return { problem: result === 'ok' ? undefined : result };
}

function findingsOf(path: string): Findings {
  const file = new StoredFile(path, encryptionKey);
  shared ??= createEngine();
  const engine = shared;
  try {
    const connection = engine.open(pagesOf(file), { readOnly: true });
    const findings = inspect(new InternalSql(connection), file.sizeBytes);
    connection.close();
    return findings;
  } catch (error) {
    engine.abandon();
    shared = undefined;
    return { problem: messageOf(error) };
  } finally {
    file.close();
  }
}

/** Hashes the stored bytes of a file, without decrypting them. */
function hashOf(path: string): Pick<CheckedFile, 'bytes' | 'sha256'> {
  const file = openSync(path, 'r');
  try {
    const hash = createHash('sha256');
    for (let bytes = 0; ;) {
      const count = readSync(file, chunk, 0, chunk.length, bytes);
      if (count === 0) return { bytes, sha256: hash.digest('hex') };
      hash.update(chunk.subarray(0, count));
      bytes += count;
      bytesRead[0] += count;
    }
  } finally {
    closeSync(file);
  }
}

const {
  integrity,
  findsLargeRows,
  files,
  encryptionKey,
  isUrgent,
  bytesRead = [0],
} = workerData as CheckThreadData;
// Lower this thread's priority. Only on Linux does process id 0 mean the calling thread; elsewhere the whole process
// would be slowed down.
if (process.platform === 'linux' && !isUrgent)
  setPriority(0, Math.max(getPriority(0), LOW_PRIORITY));
const checked: CheckedFile[] = files.map((path) => ({
  ...(integrity ? findingsOf(path) : { problem: undefined }),
  ...(isUrgent ? { bytes: statSync(path).size, sha256: '' } : hashOf(path)),
}));
must(parentPort, 'not a worker thread').postMessage(checked);
