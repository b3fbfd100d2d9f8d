import {
  backquoted,
  find,
  foldCase,
  type Rename,
  type Word,
  wordsOf,
} from '../../../common/sql/index.ts';
import { qualifiersIn, unqualifiedIn } from './qualifiers.ts';

/** Maximum number of texts that are proposed in each of the three rounds of `candidates`. */
const PROPOSALS_MAX = 128;

/** Tokens that may stand for a name. SQLite also accepts a string where it expects one. */
const NAMING_TOKENS: ReadonlySet<Word['kind']> = new Set(['word', 'quoted', 'text']);

/** The old and the new names of a list of renames, in lower case. */
export class RenamedIdentifiers {
  /** For each old name, the stored names that it may stand for. */
  readonly #successors = new Map<string, string[]>();
  readonly #newNames = new Set<string>();
  /** Tables in which a column was renamed, also under the names that they got later. */
  readonly #tables = new Set<string>();
  readonly #oldTables = new Set<string>();
  readonly #undone: readonly Rename[];

  /** `undone` has the newest rename first. */
  constructor(undone: readonly Rename[]) {
    this.#undone = undone;
    for (const { table, from, to } of undone) {
      const [old, fresh] = [foldCase(from), foldCase(to)];
      const later = this.#successors.get(fresh) ?? [];
      const known = this.#successors.get(old) ?? [];
      this.#successors.set(old, [...new Set([...known, ...later, to])]);
      this.#newNames.add(fresh);
      if (table === undefined) this.#oldTables.add(old);
      else {
        const names = [table, ...(this.#successors.get(foldCase(table)) ?? [])];
        for (const name of names) this.#tables.add(foldCase(name));
      }
    }
  }

  /** Whether a statement spells an old name, or has a NATURAL JOIN, which compares names without spelling them. */
  mayUseOldName(sql: string): boolean {
    return (
      namesIn(sql).some((name) => this.isOldName(name)) || find(wordsOf(sql), ['natural']) >= 0
    );
  }

  isOldName(name: string): boolean {
    return this.#successors.has(foldCase(name));
  }

  hasNewName(sql: string): boolean {
    return namesIn(sql).some((name) => this.#newNames.has(name));
  }

  isNewName(name: string): boolean {
    return this.#newNames.has(foldCase(name));
  }

  isOldTable(name: string): boolean {
    return this.#oldTables.has(foldCase(name));
  }

  hasTableOfRenamedColumn(sql: string): boolean {
    return namesIn(sql).some((name) => this.#tables.has(name));
  }

  /** Describes the renames of which a statement spells a name, or else all: 'user.full_name to name'. */
  renamesIn(sql: string): string[] {
    const names = new Set(namesIn(sql));
    const spelled = this.#undone.filter(({ from, to }) => {
      return names.has(foldCase(from)) || names.has(foldCase(to));
    });
    return (spelled.length > 0 ? spelled : this.#undone).map(({ table, from, to }) => {
      return `${table === undefined ? '' : `${table}.`}${from} to ${to}`;
    });
  }

  /**
   * Yields guesses at how a statement with old names is written with the stored ones, beginning with the unchanged
   * text. An old name may also be that of another table's column, an alias or a function, so only SQLite can tell which
   * guess is right. The first round treats alike all tokens that look alike, the second varies each on its own, and
   * the third also qualifies the columns that the rename may have made ambiguous.
   */
  *candidates(sql: string): Generator<string> {
    const words = wordsOf(sql);
    const occurrences = words.flatMap((word, at) => {
      const names = NAMING_TOKENS.has(word.kind) && this.#successors.get(foldCase(word.written));
      if (!names) return [];
      const qualifier = words[at - 1]?.text === '.' ? words[at - 2]?.text : '';
      const context = [qualifier, sql.slice(word.start, word.end), words[at + 1]?.text === '('];
      return { word, spellings: names.map(backquoted), context: JSON.stringify(context) };
    });
    yield sql;
    yield* variations(sql, occurrences);
    if (new Set(occurrences.map(({ context }) => context)).size < occurrences.length) {
      yield* variations(
        sql,
        occurrences.map((occurrence, i) => ({ ...occurrence, context: String(i) })),
      );
    }
    const qualified = this.#qualified(words);
    if (qualified.length === 0) return;
    const taken = new Set(qualified.map(({ word }) => word));
    yield* variations(sql, [...qualified, ...occurrences.filter(({ word }) => !taken.has(word))]);
  }

  /** Returns the unqualified old and new names of columns, each with the tables that it may belong to. */
  #qualified(words: readonly Word[]): Occurrence[] {
    const isTable = (name: string): boolean => this.#tables.has(name) || this.isOldTable(name);
    const qualifiers = qualifiersIn(words, isTable).flatMap((name) => {
      return (this.isOldTable(name) && this.#successors.get(name)) || name;
    });
    return [...unqualifiedIn(words)].flatMap((word) => {
      const { text } = word;
      if (this.isOldTable(text) || !(this.isOldName(text) || this.isNewName(text))) return [];
      const spellings = (this.#successors.get(text) ?? [text]).map(backquoted).flatMap((name) => {
        return [...qualifiers.map((table) => `${backquoted(table)}.${name}`), name];
      });
      return { word, spellings, context: text };
    });
  }
}

/** A token that spells a renamed name, and the SQL that may replace it. */
interface Occurrence {
  readonly word: Word;
  readonly spellings: readonly string[];
  /** Occurrences with the same context get the same replacement. */
  readonly context: string;
}

/** Yields the text with each combination of replacements, beginning with the one that replaces every occurrence. */
function* variations(sql: string, occurrences: readonly Occurrence[]): Generator<string> {
  const inOrder = occurrences.toSorted((a, b) => a.word.start - b.word.start);
  const groups = new Map(occurrences.map(({ context, spellings }) => [context, spellings]));
  for (let number = 0; number < PROPOSALS_MAX; number++) {
    // Each group is one digit of `number`. Its highest value, which has no spelling, keeps the token as it is.
    const chosen = new Map<string, string | undefined>();
    let rest = number;
    for (const [context, spellings] of groups) {
      chosen.set(context, spellings[rest % (spellings.length + 1)]);
      rest = Math.floor(rest / (spellings.length + 1));
    }
    if (rest > 0) return;
    yield withReplacedTokens(
      sql,
      inOrder.map(({ word, context }) => [word, chosen.get(context)]),
    );
  }
}

/** Returns a statement in which SQLite cannot take the chosen words in double quotes for strings. */
export function withBackquotes(sql: string, isChosen: (name: string) => boolean): string {
  const chosen = wordsOf(sql).filter((word) => word.doubleQuoted && isChosen(word.written));
  return withReplacedTokens(
    sql,
    chosen.map((word) => [word, backquoted(word.written)]),
  );
}

/** Replaces tokens, which must be in the order of the statement. A token without a spelling stays as it is. */
function withReplacedTokens(
  sql: string,
  spellings: readonly (readonly [Word, string | undefined])[],
): string {
  let text = '';
  let copied = 0;
  for (const [word, spelling] of spellings) {
    if (spelling === undefined) continue;
    text += `${sql.slice(copied, word.start)} ${spelling} `;
    copied = word.end;
  }
  return text + sql.slice(copied);
}

function namesIn(sql: string): string[] {
  return wordsOf(sql)
    .filter(({ kind }) => NAMING_TOKENS.has(kind))
    .map(({ written }) => foldCase(written));
}
