import { SeededRandom } from '../../src/common/base/index.ts';

/* Seeded schemas with vector indexes, and statements on them of which some are wrong. */

export interface VectorColumn {
  readonly name: string;
  readonly dimensions: number;
}

export interface VectorTable {
  readonly name: string;
  readonly columns: readonly VectorColumn[];
}

export interface GeneratedIndex {
  readonly name: string;
  readonly table: VectorTable;
  readonly column: VectorColumn;
  readonly metric: 'cos' | 'l2';
  readonly where: string;
  readonly sql: string;
}

const TABLES = ['doc', '"two words"', 'übung'];
const COLUMNS = ['v', '"by image"'];
const SETTINGS = {
  cos: ['', ", 'metric=cosine'", ", 'METRIC=Cos'", ", 'metric=l2', 'metric=cos'", ", 'alpha=1.2'"],
  l2: [", 'metric=l2'", ", 'metric=L2'", ", 'type=DiskANN', ('metric=l2'), 'search_l=300'"],
} as const;
const CONDITIONS = ['', '', '', 'kind = 1', "kind <> '2'", 'id % 2 = 0 and kind is not null'];
const CONFLICTS = ['', '', '', 'or ignore', 'or replace'];

export class VectorScript {
  readonly tables: readonly VectorTable[];
  readonly #random: SeededRandom;
  #indexes = 0;

  constructor(seed: number) {
    this.#random = new SeededRandom(seed);
    this.tables = TABLES.map((name) => ({
      name,
      columns: COLUMNS.slice(0, 1 + this.below(2)).map((column) => ({
        name: column,
        dimensions: 2 + this.below(2),
      })),
    }));
  }

  below(limit: number): number {
    return this.#random.uint32() % limit;
  }

  pick<T>(choices: readonly T[]): T {
    return choices[this.below(choices.length)];
  }

  /** Tables of which the second refers to the first, and perhaps a trigger that copies vectors to the third. */
  schema(): string[] {
    const [first, second, third] = this.tables;
    const action = this.pick(['cascade', 'set null']);
    const tables = this.tables.map((table) => {
      const vectors = table.columns.map(
        ({ name, dimensions }) => `${name} ${this.pick(['F32_BLOB', 'float32'])}(${dimensions})`,
      );
      const reference = `references ${first.name} on delete ${action} on update cascade`;
      const parent = `parent ${table === second ? reference : ''}`;
      const options = this.pick(['', '', 'without rowid']);
      return `create table ${table.name} (id integer primary key, kind integer, ${parent}, ${vectors}) ${options}`;
    });
    const trigger = `create trigger copy after insert on ${first.name} when new.kind = 2 begin
      insert or replace into ${third.name} (id, kind, v) values (new.id, 1, new.v); end`;
    return this.below(2) === 0 ? tables : [...tables, trigger];
  }

  /** A valid definition in one of many spellings. It fails if a row of the table has a wrong value. */
  index(): GeneratedIndex {
    const table = this.pick(this.tables);
    const column = this.pick(table.columns);
    const metric = this.pick(['cos', 'l2'] as const);
    const where = this.pick(CONDITIONS);
    const name = `near${++this.#indexes}`;
    const gap = (): string => this.pick([' ', ' ', '\n', ' /* on (x) */ ', " -- it's where\n"]);
    const marker = this.pick(['libsql_vector_idx', 'LIBSQL_VECTOR_IDX', '"libsql_vector_idx"']);
    const call = `${marker}${gap()}(${column.name}${gap()}${this.pick(SETTINGS[metric])})`;
    const term = this.pick([call, call, `(${call})`, `${call} desc`]);
    const head = `create index ${this.pick(['', 'if not exists'])} ${name}`;
    const parts = ['', head, 'on', table.name, '(', term, ')', where && `where ${where}`, ''];
    return { name, table, column, metric, where, sql: parts.map((part) => part + gap()).join('') };
  }

  wrongIndex(): string {
    const term = this.pick([
      'libsql_vector_idx(kind)',
      'libsql_vector_idx(v), kind',
      'libsql_vector_idx(vector32(v))',
      "libsql_vector_idx(v, 'metric=dot')",
      "libsql_vector_idx(v, 'metric = l2')",
    ]);
    const comment = this.pick(['', '-- by meaning\n', '/**/']);
    return `${comment}create index wrong${++this.#indexes} on ${this.pick(this.tables).name} (${term})`;
  }

  /** A vector as a string. Its numbers are so uneven that different vectors hardly ever have the same distance. */
  vector(dimensions: number): string {
    return `'[${Array.from({ length: dimensions }, () => (this.below(2000) - 999.5) / 64)}]'`;
  }

  write(): string {
    const table = this.pick(this.tables);
    const other = this.pick(this.tables);
    const column = this.pick(table.columns);
    const some = this.pick([`id = ${this.#id()}`, `id > ${this.#id()}`, `kind = ${this.below(3)}`]);
    const rows = Array.from({ length: 1 + this.below(3) }, () => this.#row(table));
    const insert = `insert ${this.pick(CONFLICTS)} into ${table.name}`;
    return this.pick([
      `${insert} values ${rows}`,
      `${insert} values ${rows}`,
      `${insert} values ${rows[0]}`,
      `${insert} values ${rows[0]} returning id`,
      `insert into ${table.name} values ${rows} on conflict (id) do update set v = excluded.v`,
      `${insert} select * from ${other.name}`,
      `${insert} (id, kind, ${column.name}) select id, kind, v from ${other.name} where ${some} order by id`,
      `update ${table.name} set ${column.name} = ${this.#value(column)} where ${some}`,
      `update ${table.name} set kind = ${this.below(3)} where ${some}`,
      `update ${table.name} set id = ${this.#id()} where id = ${this.#id()}`,
      `delete from ${table.name} where id = ${this.#id()}`,
    ]);
  }

  #id(): number {
    return 1 + this.below(12);
  }

  #row({ columns }: VectorTable): string {
    const parent = this.below(4) === 0 ? this.#id() : null;
    const values = columns.map((column) => this.#value(column));
    return `(${this.#id()}, ${this.below(3)}, ${parent}, ${values})`;
  }

  #value({ dimensions }: VectorColumn): string {
    const luck = this.below(40);
    if (luck === 0) return this.pick(['7', "'words'", "'[1,'", "x''"]);
    if (luck < 4) return 'null';
    const text = this.vector(luck < 8 ? 5 - dimensions : dimensions);
    return this.pick([text, `vector(${text})`, `vector32(${text})`]);
  }
}
