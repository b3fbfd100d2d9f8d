import { splitStatements } from '../../common/sql/index.ts';
import { refusePlaceholder } from './placeholder.ts';
import { folderError } from './text.ts';
import type { FolderText } from './types.ts';

const FORMATTED = /^\s*--\s*liquibase\s*formatted/i;
const CHANGESET = /^\s*--\s*changeset\s+(?:"[^"]+"|[^:]+):/i;
const CONDITION = /^\s*--\s*(?:precondition|changeset\b.*\b(?:ignore:"?true|context(?:Filter)?:))/i;
const CHANGESET_OF = /^\s*--\s*changeset\b.*\bdbms:(?:"([^"]*)"|(\S+))/i;
const REPEATED = /^\s*--\s*changeset\b.*\brunAlways:"?true/i;
const IGNORED_LINES = /^\s*--\s*ignoreLines:/i;

/** Whether a text is Liquibase's formatted SQL, which keeps its rollback statements in comments. */
export function isLiquibase(text: string): boolean {
  return FORMATTED.test(text);
}

/**
 * Quorate runs the whole file exactly once. Throws MIGRATION_FOLDER if Liquibase would skip a part of the file, run it
 * more often, or change its text.
 */
export function refuseUnsupportedChangesets(file: FolderText): void {
  const { source, text } = file;
  if (!isLiquibase(text)) return;
  const lines = text.split('\n');
  for (const [i, line] of lines.entries()) {
    const why = whyNotRun(line);
    if (why !== undefined) throw folderError(source, `line ${i + 1} ${why}`);
  }
  const first = lines.findIndex((line) => CHANGESET.test(line));
  const before = lines.slice(0, first < 0 ? undefined : first).join('\n');
  if (splitStatements(before).length > 0) {
    throw folderError(
      source,
      'the file has statements before the first changeset, which Liquibase does not run; remove them, or add a changeset line above them',
    );
  }
  refusePlaceholder(file, "'$' || '{…}'");
}

function whyNotRun(line: string): string | undefined {
  if (CONDITION.test(line) || isForOtherDatabases(line)) {
    return `has the changeset condition '${line.trim()}', which Quorate does not evaluate; remove the changeset or the condition`;
  }
  if (REPEATED.test(line)) {
    return "has a changeset that Liquibase runs on every update (runAlways); move it to a file named like 'name.repeatable.sql'";
  }
  if (IGNORED_LINES.test(line))
    return 'has ignoreLines, which Quorate does not support; delete the lines that Liquibase ignores';
  return undefined;
}

/** Whether a changeset is skipped on SQLite: `dbms` lists databases, and with `!` those that are excluded. */
function isForOtherDatabases(line: string): boolean {
  const [, quoted, word] = CHANGESET_OF.exec(line) ?? [];
  const list = (quoted ?? word)?.toLowerCase().split(/[\s,]+/);
  if (list === undefined || list.includes('!sqlite')) return list !== undefined;
  const isNamed = list.includes('sqlite') || list.includes('all');
  return !isNamed && list.some((name) => !name.startsWith('!'));
}
