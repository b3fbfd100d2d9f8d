import { RESERVED_PREFIX, refusalIn } from '../../common/migration-rules/index.ts';
import {
  classify,
  find,
  isAt,
  isLibsqlAlterColumn,
  pragmaRefusal,
  type Word,
} from '../../common/sql/index.ts';
import type { LintFinding } from './finding.ts';

/** A problem that can be seen in one statement alone. */
export type Remark = Pick<LintFinding, 'code' | 'level' | 'text' | 'fix'>;

const CATALOGUES = new Set(['sqlite_schema', 'sqlite_master']);

export function statementRemarks(sql: string, words: readonly Word[]): Remark[] {
  return [...refusalRemarks(sql, words), ...nameRemarks(words), ...valueRemarks(words)];
}

function refusalRemarks(sql: string, words: readonly Word[]): Remark[] {
  const first = words[0]?.kind === 'word' ? words[0].text : '';
  if (first === 'vacuum') {
    const fix = 'remove the statement, because VACUUM cannot run in a migration';
    return [{ code: 'S5', level: 'error', text: 'VACUUM rewrites the whole database', fix }];
  }
  if (isLibsqlAlterColumn(words)) {
    const text =
      "ALTER COLUMN … TO exists only in libSQL; drizzle-kit generates it for dialect: 'turso'";
    const fix =
      "set dialect: 'sqlite' in drizzle.config.ts, remove the migration with drizzle-kit drop, and generate it again; without Drizzle, rebuild the table";
    return [{ code: 'T3', level: 'error', text, fix }];
  }
  const { pragma } = classify(sql);
  const refusal = pragma
    ? pragmaRefusal(pragma.name, pragma.value)
    : refusalIn(first.toUpperCase());
  if (refusal === undefined) return [];
  return [
    { code: 'T2', level: 'error', text: refusal, fix: 'remove the statement from the migration' },
  ];
}

const DEFINING = new Set(['create', 'alter', 'drop', 'insert', 'replace', 'update', 'delete']);

function nameRemarks(words: readonly Word[]): Remark[] {
  const remarks: Remark[] = [];
  const isName = ({ kind }: Word): boolean => kind === 'word' || kind === 'quoted';
  const reserved = words.find((word) => isName(word) && word.text.startsWith(RESERVED_PREFIX));
  if (reserved !== undefined && DEFINING.has(words[0]?.text ?? '')) {
    const fix = `choose a name that does not start with ${RESERVED_PREFIX}`;
    const text = `the name ${reserved.text} is reserved for Quorate's internal tables`;
    remarks.push({ code: 'V3', level: 'error', text, fix });
  }
  const catalogue = words.find((word) => isName(word) && CATALOGUES.has(word.text));
  if (catalogue !== undefined) {
    const fix =
      'name the objects explicitly, because the query may find different ones in another database';
    remarks.push({
      code: 'N2',
      level: 'warn',
      text: `the statement reads ${catalogue.text}, so its effect depends on the database`,
      fix,
    });
  }
  // Warn of a "double-quoted" string that SQLite could take for a column name. Times and paths cannot be mistaken.
  const quoted = words.find(
    (word, at) => word.doubleQuoted && /^\w+$/.test(word.text) && isText(words, at),
  );
  if (quoted !== undefined) {
    const text = `SQLite treats "${quoted.text}" as a string only as long as no column has that name`;
    remarks.push({
      code: 'V2',
      level: 'warn',
      text,
      fix: "write string literals in single quotes: '…'",
    });
  }
  return remarks;
}

/** Whether the token at `at` is where a string literal is expected: after DEFAULT, LIKE or GLOB, or in VALUES. */
function isText(words: readonly Word[], at: number): boolean {
  for (const before of ['default', 'like', 'glob']) if (isAt(words, at - 1, before)) return true;
  if (!isAt(words, at - 1, '(') && !isAt(words, at - 1, ',')) return false;
  let depth = 0;
  for (let i = at - 1; i >= 0; i--) {
    if (isAt(words, i, ')')) depth++;
    else if (isAt(words, i, '(') && depth-- === 0) return isAt(words, i - 1, 'values');
    else if (isAt(words, i, 'select')) return false;
  }
  return false;
}

/**
 * Warns of a write that uses LIMIT without ORDER BY, because the selected rows are then not deterministic. This is no
 * error: LIMIT is harmless in a query for a table's only row.
 */
function valueRemarks(words: readonly Word[]): Remark[] {
  const changes = ['insert', 'replace', 'update', 'delete', 'with'].some((w) => isAt(words, 0, w));
  const copies = isAt(words, 0, 'create', 'table') && find(words, ['as', 'select']) >= 0;
  if (!changes && !copies) return [];
  if (find(words, ['limit']) < 0 || find(words, ['order', 'by']) >= 0) return [];
  const text = 'LIMIT without ORDER BY does not always select the same rows';
  const fix = 'add ORDER BY, so that the dry run and the real run select the same rows';
  return [{ code: 'N1', level: 'warn', text, fix }];
}
