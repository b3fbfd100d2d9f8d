import {
  classify,
  findOutside,
  foldCase,
  outdatedFullTextIndexes,
  quoteIdentifier,
  splitTrigger,
  wordsOf,
} from '../../../common/sql/index.ts';
import type { Target } from './plan.ts';

const VIRTUAL_TABLES =
  "select name from pragma_table_list where schema = 'main' and type = 'virtual'";
const TRIGGERS = `select sql from sqlite_schema
  where type = 'trigger' and tbl_name = ? collate nocase order by rowid`;
const DEFINITIONS = "select type, name, sql from sqlite_schema where type in ('table', 'view')";

/**
 * Fills the full-text indexes, and other virtual tables, of the imported tables.
 *
 * Triggers must not run, since PostgreSQL's rows already show their work. But only its triggers know what belongs in an
 * index: they may leave out private rows, or add the name of an author. So their statements that write to virtual tables
 * do run, as temporary triggers. An index with external content that no trigger fills is rebuilt.
 */
export class SearchIndexes {
  readonly #target: Target;
  readonly #tables: readonly string[];
  readonly #triggered = new Set<string>();
  /** The virtual tables into which a trigger inserts, by their folded names. */
  readonly #filled = new Set<string>();

  constructor(target: Target, tables: readonly string[]) {
    this.#target = target;
    this.#tables = tables;
    const virtual = new Set(target.texts(VIRTUAL_TABLES).map(([name]) => foldCase(name)));
    const writtenBy = (statement: string): string =>
      foldCase(classify(statement).target?.name ?? '');
    for (const table of tables) {
      for (const [definition] of target.texts(TRIGGERS, table)) {
        const { head, statements } = splitTrigger(definition);
        const kept = statements.filter((statement) => virtual.has(writtenBy(statement)));
        if (kept.length === 0) continue;
        // SQLite stores every trigger with these first words.
        const temporary = head.replace('CREATE TRIGGER', 'CREATE TEMP TRIGGER');
        target.execute(`${temporary} ${kept.join('\n')} END`);
        this.#triggered.add(table);
        if (eventOf(head) !== 'insert') continue;
        for (const statement of kept) this.#filled.add(writtenBy(statement));
      }
    }
  }

  get hasAnyTriggers(): boolean {
    return this.#triggered.size > 0;
  }

  hasTriggers(table: string): boolean {
    return this.#triggered.has(table);
  }

  /** Call this when the tables have all their rows. */
  rebuildOthers(begin: (index: string) => void): void {
    const schema = this.#target
      .texts(DEFINITIONS)
      .map(([type, name, sql]) => ({ type, name, sql }));
    for (const name of outdatedFullTextIndexes(schema, this.#tables)) {
      if (this.#filled.has(foldCase(name))) continue;
      begin(name);
      const index = quoteIdentifier(name);
      this.#target.execute(`insert into ${index} (${index}) values ('rebuild')`);
    }
  }
}

function eventOf(head: string): string {
  const words = wordsOf(head);
  return words[findOutside(words, ['insert', 'update', 'delete'])].text;
}
