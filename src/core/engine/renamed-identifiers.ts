import { find, type Rename, type Word, wordsOf } from '../../common/sql/index.ts';

/** Maximum number of texts that are proposed in each of the two rounds of `candidates`. */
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
      const [old, fresh] = [from.toLowerCase(), to.toLowerCase()];
      const later = this.#successors.get(fresh) ?? [];
      const known = this.#successors.get(old) ?? [];
      this.#successors.set(old, [...new Set([...known, ...later, to])]);
      this.#newNames.add(fresh);
      if (table === undefined) this.#oldTables.add(old);
      else {
        const names = [table, ...(this.#successors.get(table.toLowerCase()) ?? [])];
        for (const name of names) this.#tables.add(name.toLowerCase());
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
    return this.#successors.has(name.toLowerCase());
  }

  hasNewName(sql: string): boolean {
    return namesIn(sql).some((name) => this.#newNames.has(name));
  }

  isNewName(name: string): boolean {
    return this.#newNames.has(name.toLowerCase());
  }

  isOldTable(name: string): boolean {
    return this.#oldTables.has(name.toLowerCase());
  }

  hasTableOfRenamedColumn(sql: string): boolean {
    return namesIn(sql).some((name) => this.#tables.has(name));
  }

  /** Describes the renames of which a statement spells a name, or else all: 'user.full_name to name'. */
  renamesIn(sql: string): string[] {
    const names = new Set(namesIn(sql));
    const spelled = this.#undone.filter(({ from, to }) => {
      return names.has(from.toLowerCase()) || names.has(to.toLowerCase());
    });
    return (spelled.length > 0 ? spelled : this.#undone).map(({ table, from, to }) => {
      return `${table === undefined ? '' : `${table}.`}${from} to ${to}`;
    });
  }

  /**
   * Yields guesses at how a statement with old names is written with the stored ones, beginning with the unchanged
   * text. An old name may also be that of another table's column, an alias or a function, so only SQLite can tell which
   * guess is right. The first round treats alike all tokens that look alike, and the second varies each on its own.
   */
  *candidates(sql: string): Generator<string> {
    const words = wordsOf(sql);
    const occurrences = words.flatMap((word, at) => {
      const names =
        NAMING_TOKENS.has(word.kind) && this.#successors.get(word.written.toLowerCase());
      if (!names) return [];
      const qualifier = words[at - 1]?.text === '.' ? words[at - 2]?.text : '';
      const context = [qualifier, sql.slice(word.start, word.end), words[at + 1]?.text === '('];
      return { word, names, context: JSON.stringify(context) };
    });
    yield sql;
    yield* variations(sql, occurrences);
    if (new Set(occurrences.map(({ context }) => context)).size === occurrences.length) return;
    yield* variations(
      sql,
      occurrences.map((occurrence, i) => ({ ...occurrence, context: String(i) })),
    );
  }
}

/** A token that spells an old name, and the stored names that it may stand for. */
interface Occurrence {
  readonly word: Word;
  readonly names: readonly string[];
  /** Occurrences with the same context get the same replacement. */
  readonly context: string;
}

/** Yields the text with each combination of replacements, beginning with the one that replaces every occurrence. */
function* variations(sql: string, occurrences: readonly Occurrence[]): Generator<string> {
  const groups = new Map(occurrences.map(({ context, names }) => [context, names]));
  for (let number = 0; number < PROPOSALS_MAX; number++) {
    // Each group is one digit of `number`. Its highest value, which has no name, keeps the token as it is.
    const chosen = new Map<string, string | undefined>();
    let rest = number;
    for (const [context, names] of groups) {
      chosen.set(context, names[rest % (names.length + 1)]);
      rest = Math.floor(rest / (names.length + 1));
    }
    if (rest > 0) return;
    yield withReplacedTokens(
      sql,
      occurrences.map(({ word, context }) => [word, chosen.get(context)]),
    );
  }
}

/** Returns a statement in which SQLite cannot take the chosen words in double quotes for strings. */
export function withBackquotes(sql: string, isChosen: (name: string) => boolean): string {
  const chosen = wordsOf(sql).filter((word) => word.doubleQuoted && isChosen(word.written));
  return withReplacedTokens(
    sql,
    chosen.map((word) => [word, word.written]),
  );
}

/** Replaces tokens with names. A token without a name stays as it is. */
function withReplacedTokens(
  sql: string,
  names: readonly (readonly [Word, string | undefined])[],
): string {
  let text = '';
  let copied = 0;
  for (const [word, name] of names) {
    if (name === undefined) continue;
    // Backquotes, because SQLite would read an unknown name in double quotes as a string.
    text += `${sql.slice(copied, word.start)} \`${name.replaceAll('`', '``')}\` `;
    copied = word.end;
  }
  return text + sql.slice(copied);
}

function namesIn(sql: string): string[] {
  return wordsOf(sql)
    .filter(({ kind }) => NAMING_TOKENS.has(kind))
    .map(({ written }) => written.toLowerCase());
}
