import type { Connection } from '../../../engine/index.ts';
import type { WriterJob } from '../writer-session.ts';

/**
 * Compiles or runs a statement of a request with `step`. A script that restores a virtual table from a dump may write to
 * shadow tables meanwhile (M17).
 */
export function withShadowAccess<T>(
  { submit }: WriterJob,
  connection: Connection,
  step: () => T,
): T {
  const { work } = submit;
  if (work.action !== 'script' || work.restores !== true) return step();
  try {
    return connection.withWritableShadowTables(step);
  } finally {
    // FTS5 keeps the structure of an index in the connection, until the schema is loaded again.
    connection.file.schema = undefined;
  }
}
