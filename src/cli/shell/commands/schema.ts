import { IS_AUTOMATIC_STATISTICS, quoteText } from '../../../common/sql/index.ts';
import { RESERVED_PREFIX } from '../../../migrations/index.ts';
import { missingDatabaseHint } from '../../database-hints.ts';
import { formatTable } from '../../tables/format-table.ts';
import { BackupConnection } from '../backup-connection.ts';
import type { ShellSession } from '../shell-session.ts';
import type { ShellCommands } from './shell-command.ts';

const LEADER_MS = 3_000;

const isReserved = (name: string): string => `instr(lower(${name}), '${RESERVED_PREFIX}') = 1`;
/** An object is listed under the name of its table, unless Quorate has put it on a table of the application. */
const LISTED_AS = `iif(${isReserved('name')} AND NOT ${isReserved('tbl_name')}, name, tbl_name)`;

/** Returns the condition for the objects that match a pattern. Without one, it leaves out Quorate's own. */
function matching(pattern: string | undefined): string {
  if (pattern === undefined)
    return `NOT ${isReserved(LISTED_AS)} AND NOT ${IS_AUTOMATIC_STATISTICS}`;
  return `${LISTED_AS} LIKE ${quoteText(pattern)} ESCAPE '\\'`;
}

/** Appends a semicolon to a schema statement, on a new line if the statement ends with a `--` comment. */
export function withSemicolon(sql: string): string {
  return /--[^\n]*$/.test(sql) ? `${sql}\n;` : `${sql};`;
}

async function showSchema(session: ShellSession, [name]: readonly string[]): Promise<void> {
  const result = await session.execute(
    `SELECT sql FROM sqlite_schema WHERE sql IS NOT NULL AND ${matching(name)} ORDER BY tbl_name COLLATE NOCASE, rowid`,
  );
  for (const row of result.rows) session.output.line(withSemicolon(String(row[0])));
}

export const SCHEMA_COMMANDS: ShellCommands = {
  '.tables [PATTERN]': {
    help: 'list tables and views',
    run: async (session, [pattern]) => {
      const found = await session.execute(
        `SELECT name, type FROM sqlite_schema WHERE type IN ('table', 'view') AND name NOT LIKE 'sqlite\\_%' ESCAPE '\\' AND ${matching(pattern)} ORDER BY name`,
      );
      session.output.show(found);
      if (found.rows.length > 0 || session.source instanceof BackupConnection) return;
      const missing = await missingDatabaseHint(session.source);
      if (missing !== undefined) console.error(missing);
    },
  },
  '.databases': {
    help: "list the cluster's databases",
    run: async ({ database, output }) => {
      const names = await database.cluster.databases(undefined, { timeoutMs: LEADER_MS });
      const rows = names.map((name) => [name]);
      output.line(formatTable(['name'], rows, output.settings));
    },
  },
  '.indexes [TABLE]': {
    help: 'list indexes',
    run: async (session, [table]) => {
      const { rows } = await session.execute(
        `SELECT name FROM sqlite_schema WHERE type = 'index' AND ${matching(table)} ORDER BY name`,
      );
      for (const row of rows) session.output.line(String(row[0]));
    },
  },
  '.schema [TABLE]': {
    help: 'show the CREATE statements of the schema',
    run: showSchema,
  },
};
