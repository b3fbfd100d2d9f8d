import { type Random, randomBelow } from '../../../src/common/base/index.ts';

/** The rows of a table of weight 1 once it has grown. */
export const FINAL_ROWS = 12_000;

interface Column {
  readonly name: string;
  /** Its value in row `i`. `r` is a number from 0 to 999,999 that looks random. */
  readonly value: string;
  /** The conditions that an application has on it, with the table's name in place of `@`. */
  readonly conditions: readonly string[];
  readonly parent?: Table;
}

export interface Table {
  readonly name: string;
  /** Its number of rows when the database has this share of its final size. */
  rowsAt(share: number): number;
  readonly columns: readonly Column[];
  readonly definitions: readonly string[];
}

const CREATED: Column = {
  name: 'created',
  value: 'i * 10',
  conditions: ['@.created BETWEEN 500 AND 1000', '@.created = 700'],
};

const ATTRIBUTES: readonly Column[] = [
  {
    name: 'status',
    value: "iif(r % 1000 = 0, 'pending', 'done')",
    conditions: ["@.status = 'pending'", "@.status IN ('pending', 'retry')", "@.status = 'done'"],
  },
  { name: 'kind', value: 'r % 4', conditions: ['@.kind = 1', '@.kind IN (1, 2)'] },
  { name: 'archived', value: 'r % 20 = 0', conditions: ['@.archived = 0', '@.archived = 1'] },
  { name: 'deleted', value: 'iif(r % 50 = 0, i, NULL)', conditions: ['@.deleted IS NULL'] },
  { name: 'code', value: "'c' || i", conditions: ["@.code = 'c7'"] },
  { name: 'region', value: 'r % 60', conditions: ['@.region = 7'] },
];

/** An application's tables, as an ORM declares them, and its queries. Some tables stay tiny or empty. */
export class GrowingSchema {
  readonly tables: Table[] = [];
  readonly #random: Random;

  constructor(random: Random) {
    this.#random = random;
    const tiny = this.#pick([2, 5, 20]);
    const plan = this.#add('plan', () => tiny, []);
    const team = this.#add('team', growing(this.#pick([0.005, 0.02, 0.1])), [plan]);
    const ticket = this.#add('ticket', growing(1), [team]);
    this.#add('note', growing(this.#pick([0.3, 1, 2])), [ticket, this.#pick([team, plan])]);
    const pinned = this.#pick([0, 2, 30]);
    this.#add('pinned', () => pinned, [ticket]);
  }

  /** Returns a statement that gives a table its rows for a share of the final size. It may be repeated. */
  growth({ name, columns, rowsAt }: Table, share: number): string {
    const values = columns.map(({ value, parent }, at) =>
      value
        .replaceAll(/\br\b/g, `(i * i * ${7_919 + 104 * at} % 1000003 % 1000000)`)
        .replaceAll('PARENTS', `${parent?.rowsAt(share)}`),
    );
    return `WITH RECURSIVE n (i) AS (
        SELECT ifnull(max(id), 0) + 1 FROM ${name} UNION ALL SELECT i + 1 FROM n WHERE i < ${rowsAt(share)})
      INSERT INTO ${name} SELECT i, ${values} FROM n WHERE i <= ${rowsAt(share)}`;
  }

  /** Draws a query of one to three tables. */
  query(): string {
    const tables = [this.#pick(this.tables.slice(2))];
    let from = tables[0].name;
    for (let joins = this.#pick([0, 0, 1, 1, 2]); joins > 0; joins--) {
      const child = tables[tables.length - 1];
      const keys = child.columns.filter(({ parent }) => parent && !tables.includes(parent));
      const { name, parent } = keys.length === 0 ? CREATED : this.#pick(keys);
      if (parent === undefined) break;
      from += ` JOIN ${parent.name} ON ${parent.name}.id = ${child.name}.${name}`;
      tables.push(parent);
    }
    const all = tables.flatMap(({ name, columns }) =>
      columns.map(({ conditions }) => this.#pick(conditions).replaceAll('@', name)),
    );
    const conditions = this.#shuffled(all).slice(0, this.#pick([1, 2, 2]));
    const { name } = tables[0];
    const order = this.#pick([
      '',
      '',
      ` ORDER BY ${name}.created DESC LIMIT 20`,
      ` ORDER BY ${name}.id LIMIT 20`,
    ]);
    return `SELECT ${name}.* FROM ${from} WHERE ${conditions.join(' AND ')}${order}`;
  }

  #add(name: string, rowsAt: Table['rowsAt'], parents: readonly Table[]): Table {
    const keys = parents.map((parent) => this.#keyOf(parent));
    const columns = [...keys, CREATED, ...this.#shuffled(ATTRIBUTES).slice(0, 3)];
    const indexes = columns.filter(() => this.#random.float() < 0.75).map((each) => [each.name]);
    if (keys.length > 0 && this.#random.float() < 0.4) indexes.push([keys[0].name, 'created']);
    const definitions = [
      `CREATE TABLE IF NOT EXISTS ${name} (id INTEGER PRIMARY KEY, ${columns.map((each) => each.name)})`,
      ...this.#shuffled(indexes).map(
        (names) => `CREATE INDEX IF NOT EXISTS ${name}_${names.join('_')} ON ${name} (${names})`,
      ),
    ];
    const table = { name, rowsAt, columns, definitions };
    this.tables.push(table);
    return table;
  }

  /** In half of the foreign keys, the first parent has a third of the rows. */
  #keyOf(parent: Table): Column {
    const { name } = parent;
    const even = '1 + r % PARENTS';
    const value = this.#pick([even, `iif(i % 3 = 0, 1, ${even})`]);
    const ids = [1, 2, Math.ceil(parent.rowsAt(1) / 2)];
    return { name, parent, value, conditions: ids.map((id) => `@.${name} = ${id}`) };
  }

  #pick<T>(choices: readonly T[]): T {
    return choices[randomBelow(this.#random, choices.length)];
  }

  #shuffled<T>(list: readonly T[]): T[] {
    const ranked = list.map((each) => ({ each, rank: this.#random.float() }));
    return ranked.sort((one, other) => one.rank - other.rank).map(({ each }) => each);
  }
}

function growing(weight: number): Table['rowsAt'] {
  return (share) => Math.ceil(weight * share * FINAL_ROWS);
}
