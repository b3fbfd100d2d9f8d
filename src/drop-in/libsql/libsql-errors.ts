import { QuorateError } from '../../common/base/index.ts';
import type { SqliteFailure } from '../bridge/index.ts';

export class SqliteError extends Error {
  code: string;
  rawCode: number | undefined;

  constructor(message: string, code: string, rawCode?: number, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
    this.rawCode = rawCode;
  }

  static {
    const name = { value: 'SqliteError', writable: true, configurable: true };
    Object.defineProperty(SqliteError.prototype, 'name', name);
  }
}

export function sqliteErrorOf({ message, code, number, cause }: SqliteFailure): SqliteError {
  return new SqliteError(message, code, number, { cause });
}

const KEEP_LOCAL = 'leave the file out of QUORATE_FILES';
const REFUSALS = {
  sync: `a replicated file cannot also be an embedded replica of libSQL, because its data is in the cluster: remove syncUrl and sync(), or ${KEEP_LOCAL}`,
  encryption: `libSQL cannot encrypt a replicated file, because its data is in the cluster: remove the key and use Quorate's encryption at rest, or ${KEEP_LOCAL}`,
  remote: 'a remote database needs the real package libsql, which is missing or does not load',
  promise: `libsql/promise cannot open a replicated file: use libsql or @libsql/client, or ${KEEP_LOCAL}`,
  interrupt: "a statement cannot be interrupted, because it runs on the cluster's leader",
  alterColumn:
    "ALTER COLUMN … TO exists only in libSQL, and the cluster runs SQLite: rebuild the table instead, as drizzle-kit does with dialect: 'sqlite'",
} as const;

export function notSupported(feature: keyof typeof REFUSALS, cause?: unknown): QuorateError {
  return new QuorateError('NOT_SUPPORTED', `Quorate: ${REFUSALS[feature]}`, { cause });
}
