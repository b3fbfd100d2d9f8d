import type { Database as Plain } from '@sqlite.org/sqlite-wasm';

/*
 * Describes a schema by what plain SQLite says about it, independently of Quorate's judge. A message has named a fact that
 * differs between two schemas if it has the fact's subject and one of the words for its kind.
 */

export interface Fact {
  readonly kind: keyof typeof WORDS;
  readonly table: string;
  /** A column, the name of an index or a trigger, or the expression of a CHECK; '' = the table as a whole. */
  readonly subject: string;
  readonly value: string;
  /** The index of a unique key, by which a message may name the key too. */
  readonly index?: string;
}

const WORDS = {
  column: /drop|loses/,
  order: /order of the columns/,
  default: /default/,
  'not null': /NULL|requires a value|not null/,
  collation: /collat/,
  autoincrement: /AUTOINCREMENT/i,
  check: /CHECK/i,
  'foreign key': /foreign key|what happens to|references/,
  unique: /unique|second row|index/i,
  index: /index/i,
  trigger: /trigger/i,
} as const;

const TABLES = `select name, sql from sqlite_schema where type = 'table' and name not glob 'sqlite_*'`;

export function factsOf(plain: Plain): Fact[] {
  return plain.selectArrays(TABLES).flatMap(([name, definition]) => {
    const [table, sql] = [String(name), String(definition)];
    const rows = (query: string): string[][] =>
      plain.selectArrays(query, [table]).map((row) => row.map(String));
    const fact = (kind: Fact['kind'], subject: string, value = ''): Fact => {
      return { kind, table, subject, value };
    };
    const columns = rows('select name, dflt_value, "notnull" from pragma_table_info(?)');
    const keys = rows('select [from], "table" || on_delete from pragma_foreign_key_list(?)');
    const unique =
      rows(`select group_concat(c.name, ', '), i.name from pragma_index_list(?) i, pragma_index_info(i.name) c
      where i."unique" and i.origin <> 'pk' group by i.name`);
    const objects = rows(
      `select type, name from sqlite_schema where tbl_name = ? and sql not null and type <> 'table'`,
    );
    const checks = [...sql.matchAll(/check \(((?:[^()]|\([^()]*\))*)\)/g)];
    return [
      fact('order', '', JSON.stringify(columns.map(([column]) => column))),
      fact('autoincrement', '', String(sql.includes('autoincrement'))),
      fact('collation', '', String(sql.includes('collate'))),
      ...columns.flatMap(([column, fallback, isNotNull]) => [
        fact('column', column),
        fact('default', column, fallback),
        fact('not null', column, isNotNull),
      ]),
      ...keys.map(([column, action]) => fact('foreign key', column, action)),
      ...unique.map(([list, index]) => ({ ...fact('unique', list), index })),
      ...objects.map(([type, object]) => fact(type === 'index' ? 'index' : 'trigger', object)),
      ...checks.map(([, expression]) => fact('check', expression)),
    ];
  });
}

/** Returns the facts that `others` lacks. New columns do not change the order of the old ones. */
export function factsMissingIn(others: readonly Fact[], facts: readonly Fact[]): Fact[] {
  return facts.filter((fact) => {
    const alike = others.filter(({ kind, table, subject }) => {
      return kind === fact.kind && table === fact.table && subject === fact.subject;
    });
    return !alike.some(({ value }) =>
      fact.kind === 'order' ? isSameOrder(value, fact.value) : value === fact.value,
    );
  });
}

function isSameOrder(...lists: [string, string]): boolean {
  const [one, other] = lists.map((list): string[] => JSON.parse(list));
  const common = (these: string[], those: string[]): string[] =>
    these.filter((name) => those.includes(name));
  return String(common(one, other)) === String(common(other, one));
}

export function isNamedIn(message: string, { kind, subject, index = subject }: Fact): boolean {
  // A message may quote a name, or fold its case.
  const plain = (text: string): string => text.replaceAll('"', '').toLowerCase();
  return (
    WORDS[kind].test(message) &&
    [subject, index].some((name) => plain(message).includes(plain(name)))
  );
}
