import type { Executor } from '../../client/index.ts';
import { QuorateError } from '../../common/base/index.ts';
import { CHANGED_TABLES, droppedTable, quoteIdentifier } from '../../common/sql/index.ts';

/**
 * Throws DROP_CASCADES for a DROP TABLE that would delete or change rows of other tables. SQLite does that silently
 * while foreign keys are on. Users of the sqlite3 shell, where they are off, do not expect it.
 */
export async function checkDrop(connection: Executor, sql: string): Promise<void> {
  const table = droppedTable(sql);
  if (table === undefined) return;
  const setting = await connection.first<{ foreign_keys: number }>('PRAGMA foreign_keys');
  if (setting?.foreign_keys !== 1) return;
  const referring = await connection.query<{ name: string; probe: string }>(CHANGED_TABLES, [
    table,
  ]);
  const hit: string[] = [];
  for (const { name, probe } of referring) {
    if (!hit.includes(name) && (await connection.first(probe)) !== undefined) hit.push(name);
  }
  if (hit.length === 0) return;
  throw new QuorateError(
    'DROP_CASCADES',
    `dropping ${table} would delete or change rows of ${hit.join(', ')}, which refer to it through foreign keys. To keep those rows unchanged, run PRAGMA foreign_keys = OFF first. ` +
      `To apply the foreign key actions, run DELETE FROM ${quoteIdentifier(table)} first`,
  );
}
