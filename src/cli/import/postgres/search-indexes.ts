import {
  classify,
  find,
  findOutside,
  foldCase,
  fts5Option,
  isAt,
  namesIn,
  outdatedFullTextIndexes,
  partsIn,
  quoteIdentifier,
  sameName,
  splitTrigger,
  wordsOf,
} from '../../../common/sql/index.ts';
import type { Target } from './plan.ts';

const VIRTUAL_TABLES =
  "select name from pragma_table_list where schema = 'main' and type = 'virtual'";
const TRIGGERS = `select sql from sqlite_schema
  where type = 'trigger' and tbl_name = ? collate nocase order by rowid`;
const DEFINITIONS = "select type, name, sql from sqlite_schema where type in ('table', 'view')";
const COLUMNS = 'select name from pragma_table_info(?)';

interface Trigger {
  readonly table: string;
  /** The definition up to and including BEGIN. */
  readonly head: string;
  readonly statements: readonly string[];
}

/**
 * Fills the full-text indexes, and other virtual tables, of the imported tables.
 *
 * Triggers must not run, since PostgreSQL's rows already show their work. But only its triggers know what belongs in an
 * index: they may leave out private rows, or add the name of an author. So an index is rebuilt only if it is a plain copy
 * of its external content. For the others, the statements that write to them do run, as temporary triggers, which
 * takes several times as long.
 */
export class SearchIndexes {
  /** The tables that have temporary triggers. */
  readonly triggered = new Set<string>();
  /** The indexes to rebuild when the tables have all their rows. */
  readonly rebuilt: readonly string[];
  /** The virtual tables that get no rows, such as an index that the application fills itself. */
  readonly unchanged: readonly string[];
  readonly #target: Target;

  constructor(target: Target, tables: readonly string[]) {
    this.#target = target;
    const triggers = tables.flatMap((table) =>
      target.texts(TRIGGERS, table).map(([sql]) => ({ table, ...splitTrigger(sql) })),
    );
    const schema = target.texts(DEFINITIONS).map(([type, name, sql]) => ({ type, name, sql }));
    const external = outdatedFullTextIndexes(schema, tables);
    this.rebuilt = schema
      .filter(({ name, sql }) => external.includes(name) && this.#isCopy(name, sql, triggers))
      .map(({ name }) => name);
    const others = target
      .texts(VIRTUAL_TABLES)
      .flat()
      .filter((name) => !this.rebuilt.includes(name));
    const all = triggers.flatMap(({ statements }) => statements);
    this.unchanged = others.filter((index) => !all.some((sql) => writesTo(sql, index)));
    for (const { table, head, statements } of triggers) {
      const kept = statements.filter((sql) => others.some((index) => writesTo(sql, index)));
      if (kept.length === 0) continue;
      // SQLite stores every trigger with these first words.
      target.execute(`${head.replace('CREATE', 'CREATE TEMP')} ${kept.join('\n')} END`);
      this.triggered.add(table);
    }
  }

  rebuild(name: string): void {
    const index = quoteIdentifier(name);
    this.#target.execute(`insert into ${index} (${index}) values ('rebuild')`);
  }

  /** Whether each trigger that adds rows to an index, if any does, copies every row of the content as it is. */
  #isCopy(index: string, definition: string, triggers: readonly Trigger[]): boolean {
    const content = fts5Option(definition, 'content') ?? '';
    const key = foldCase(fts5Option(definition, 'content_rowid') ?? 'rowid');
    const columns = this.#target.texts(COLUMNS, index).map(([name]) => foldCase(name));
    const copied = new Map([['rowid', key], ...columns.map((name) => [name, name] as const)]);
    return triggers.every(({ table, head, statements }) => {
      const words = wordsOf(head);
      if (words[findOutside(words, ['insert', 'update', 'delete'])].text !== 'insert') return true;
      const isForAllRows = sameName(table, content) && find(words, ['when']) < 0;
      const writes = statements.filter((sql) => writesTo(sql, index));
      return writes.every((sql) => isForAllRows && copies(sql, copied));
    });
  }
}

function writesTo(statement: string, table: string): boolean {
  return sameName(classify(statement).target?.name ?? '', table);
}

/** Whether a statement is `INSERT INTO … (a, …) VALUES (new.b, …)`, with exactly these pairs of a and b. */
function copies(statement: string, pairs: ReadonlyMap<string, string>): boolean {
  const words = wordsOf(statement);
  const names = namesIn(words, find(words, ['(']));
  const at = findOutside(words, ['values']);
  const values = at < 0 ? [] : partsIn(words, at + 1);
  return (
    values.length === pairs.size &&
    values.every(
      (value, i) =>
        value.length === 3 && isAt(value, 0, 'new', '.') && value[2].text === pairs.get(names[i]),
    )
  );
}
