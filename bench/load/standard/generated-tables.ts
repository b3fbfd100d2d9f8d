import { type Random, randomBelow, SeededRandom } from '../../../src/common/base/index.ts';
import type { Dialect } from './driver.ts';

// Tables that the database fills by itself. Each value is an SQL expression of the row's number `i`, which counts from
// 0, and has the same result in SQLite and PostgreSQL.

export interface Column {
  readonly type: 'integer' | 'bigint' | 'double precision' | 'text';
  readonly value: string;
}

export type Columns = Readonly<Record<string, Column>>;

export interface Table {
  readonly rows: number;
  /** A condition that leaves out some of the rows. */
  readonly where?: string;
  readonly columns: Columns;
  /** The columns of the primary key. */
  readonly key?: string;
  readonly indexes?: readonly string[];
}

const ROWS_PER_INSERT = 10_000;
const CONSONANTS = 'bcdfghjklmnprstvwz';
const VOWELS = 'aeiou';
const PRIME = 2_147_483_647;
/** A word is cut from a fixed string of syllables, at one of this many positions. */
const WORD_POSITIONS = 400;
/** The same for strings that nobody searches. The time of `substr` grows with the position. */
const FILLER_POSITIONS = 40;

export function syllable(random: Random): string {
  return (
    CONSONANTS[randomBelow(random, CONSONANTS.length)] + VOWELS[randomBelow(random, VOWELS.length)]
  );
}

export function integer(value: string | number): Column {
  return { type: 'integer', value: String(value) };
}

export function text(value: string): Column {
  return { type: 'text', value };
}

/** Makes columns whose values look random and independent. The same calls in the same order give the same columns. */
export class RandomColumns {
  readonly #random = new SeededRandom(1);
  readonly #syllables = Array.from({ length: 500 }, () => syllable(this.#random)).join('');

  /** An integer from `low` to `high`. */
  between(low: number, high: number): Column {
    if (low === high) return integer(low);
    const factor = (): string => `((i + 1) * ${randomBelow(this.#random, PRIME)} % ${PRIME})`;
    return integer(
      `cast(${low} + ${factor()} * ${factor()} % ${PRIME} % ${high - low + 1} as integer)`,
    );
  }

  /** A string of `least` to `most` letters. */
  letters(least: number, most = least, positions = FILLER_POSITIONS): Column {
    const source = this.#syllables.slice(0, positions + most);
    return text(
      `substr('${source}', ${this.between(1, positions).value}, ${this.between(least, most).value})`,
    );
  }

  words(count: number): Column {
    return text(
      Array.from({ length: count }, () => this.letters(4, 9, WORD_POSITIONS).value).join(
        " || ' ' || ",
      ),
    );
  }
}

/** Yields the statements that create, fill and index the tables. */
export function* statementsFor(
  dialect: Dialect,
  tables: Readonly<Record<string, Table>>,
): Generator<string> {
  for (const [name, { rows, where = 'true', columns, key, indexes = [] }] of Object.entries(
    tables,
  )) {
    const definitions = Object.entries(columns).map(([column, { type }]) => `${column} ${type}`);
    if (key !== undefined && dialect === 'sqlite') definitions.push(`primary key (${key})`);
    yield `create table ${name} (${definitions.join(', ')})`;
    const values = Object.values(columns).map(({ value }) => value);
    for (let first = 0; first < rows; first += ROWS_PER_INSERT) {
      const last = Math.min(rows, first + ROWS_PER_INSERT) - 1;
      yield `with recursive n(i) as (select cast(${first} as bigint) union all select i + 1 from n where i < ${last})
        insert into ${name} select ${values.join(', ')} from n where ${where}`;
    }
    // Adding the key afterwards is faster, but SQLite cannot do that.
    if (key !== undefined && dialect === 'postgres')
      yield `alter table ${name} add primary key (${key})`;
    for (const [i, indexed] of indexes.entries())
      yield `create index ${name}_${i} on ${name} (${indexed})`;
  }
}
