// Generates schemas and writes from a seed, to compare the log of changed rows with the tables. Values come from a
// small range, so that constraints are violated often and every conflict clause has work to do.
import { randomBelow, SeededRandom } from '../../src/common/base/index.ts';
import { HardNames } from './hard-names.ts';

/** Statements after which no transaction is open. Any of them may fail, and the next one runs anyway. */
export interface Step {
  readonly statements: readonly string[];
  /** True if the step changes columns, which changes the rows without reporting them. */
  readonly changesColumns?: boolean;
}

export interface RowProgram {
  readonly schema: readonly string[];
  /** The tables whose rows are logged. */
  readonly tables: readonly string[];
  readonly steps: readonly Step[];
}

const TABLES = ['t0', 't1', 't2'];
const COLUMNS = ['a', 'b', 'c'];
const CONFLICTS = ['replace', 'replace', 'ignore', 'fail', 'abort', 'rollback'];
const ACTIONS = ['cascade', 'cascade', 'set null', 'set default', 'restrict', 'no action'];
const RARE_VALUES = [
  'null',
  'null',
  "'a'",
  "'A'",
  "''",
  "'2'",
  "'é''\"' || char(10)",
  '1.5',
  '2.0',
  '-1',
  "x'00ff'",
  "x''",
  '9007199254740993',
  '9e999',
  '1e300',
  "printf('%.5000c', 'x')",
];
const EXPRESSIONS = [
  "a || '-' || b",
  'a + 1',
  'lower(b)',
  "b = 'a'",
  'c',
  "quorate_search_key('É' || b)",
  'quorate_casefold(c)',
  'typeof(c)',
  'id * 2',
];
const STEPS = 14;

export function rowProgram(seed: number): RowProgram {
  const { schema, tables, steps } = new Generator(seed).program();
  const names = new HardNames(seed, TABLES, COLUMNS);
  return {
    schema: schema.map((sql) => names.sql(sql)),
    tables: tables.map((table) => names.name(table)),
    steps: steps.map((step) => ({
      ...step,
      statements: step.statements.map((sql) => names.sql(sql)),
    })),
  };
}

class Generator {
  readonly #random: SeededRandom;
  #names = 0;

  constructor(seed: number) {
    this.#random = new SeededRandom(seed);
  }

  program(): RowProgram {
    const schema = [
      ...TABLES.flatMap((table, i) => [this.#table(table, i), ...this.#indexes(table)]),
      'create view v as select id, a, b, c from t0',
      'create trigger v_insert instead of insert on v begin insert into t0 (id, a, b, c) values (new.id, new.a, new.b, new.c); end',
      ...this.#some(3, () => this.#trigger()),
      ...(this.#chance(0.15) ? this.#fullText() : []),
    ];
    // Each row has its own statement, since one that violates a foreign key would take the others with it.
    const fill = TABLES.map((table) => ({
      statements: Array.from(
        { length: 5 },
        () => `insert or ignore into ${table} (id, a, b, c) values ${this.#rows(1)}`,
      ),
    }));
    const steps = [...fill, ...Array.from({ length: STEPS }, () => this.#step())];
    return { schema, tables: TABLES.filter((_, i) => i === 1 || this.#chance(0.85)), steps };
  }

  // ---- schemas ----

  #table(name: string, position: number): string {
    const isStrict = this.#chance(0.15);
    const key = this.#pick(['rowid', 'rowid', 'autoincrement', 'int', 'without rowid', 'none']);
    const id = {
      rowid: `id integer primary key${this.#conflictClause()}`,
      autoincrement: 'id integer primary key autoincrement',
      int: 'id int primary key',
      'without rowid': 'id int unique',
      none: 'id int unique',
    }[key];
    const columns = COLUMNS.map((column) => this.#column(column, isStrict, position));
    const generated = this.#some(2, () => this.#generated(isStrict));
    for (const column of [id, ...generated]) {
      columns.splice(this.#below(columns.length + 1), 0, `${column}`);
    }
    if (key === 'without rowid') columns.push(`primary key (${this.#pick(['id', 'b, id'])})`);
    if (this.#chance(0.2)) columns.push(`unique (a, b)${this.#conflictClause()}`);
    const options = [...(key === 'without rowid' ? [key] : []), ...(isStrict ? ['strict'] : [])];
    return `create table ${name} (${columns.join(', ')}) ${options.join(', ')}`;
  }

  #column(name: string, isStrict: boolean, position: number): string {
    const parts = [name, this.#type(isStrict)];
    if (this.#chance(0.2)) parts.push('collate nocase');
    if (this.#chance(0.2)) parts.push(`unique${this.#conflictClause()}`);
    if (this.#chance(0.15)) parts.push(`not null${this.#conflictClause()}`);
    if (this.#chance(0.3)) parts.push(`default ${this.#below(4)}`);
    if (this.#chance(0.1)) parts.push(`check (${name} is not 5)`);
    if (name === 'c' && this.#chance(0.4)) {
      const parent = TABLES[this.#below(position + 1)];
      parts.push(`references ${parent} (id) on delete ${this.#pick(ACTIONS)}`);
      parts.push(`on update ${this.#pick(ACTIONS)}`);
      if (this.#chance(0.3)) parts.push('deferrable initially deferred');
    }
    return parts.join(' ');
  }

  #type(isStrict: boolean): string {
    const loose = ['integer', 'text', 'real', 'numeric', 'blob', ''];
    return this.#pick(isStrict ? ['any', 'any', 'int', 'text', 'real'] : loose);
  }

  #generated(isStrict: boolean): string {
    const type = isStrict ? 'any' : this.#type(false);
    const kind = this.#pick(['virtual', 'virtual', 'stored']);
    return `${this.#name('g')} ${type} as (${this.#pick(EXPRESSIONS)}) ${kind}`;
  }

  #conflictClause(): string {
    return this.#chance(0.3) ? ` on conflict ${this.#pick(CONFLICTS)}` : '';
  }

  #indexes(table: string): string[] {
    const keys = ['(a) where b > 2', '(b) where c is null', '(lower(b))', '(a + c)', '(c desc)'];
    return this.#some(2, () => {
      const unique = this.#chance(0.7) ? 'unique' : '';
      return `create ${unique} index ${this.#name('i')} on ${table} ${this.#pick(keys)}`;
    });
  }

  #trigger(): string {
    const [table, other] = [this.#pick(TABLES), this.#pick(TABLES)];
    const event = this.#pick(['insert', 'update', 'delete']);
    const when = this.#pick(['before', 'after', 'after']);
    const row = event === 'delete' ? 'old' : 'new';
    const raise = this.#pick([
      'ignore',
      "fail, 'no'",
      "fail, 'no'",
      "abort, 'no'",
      "rollback, 'no'",
    ]);
    const bodies = [
      `update ${other} set b = ${this.#value()} where id = ${row}.id`,
      `insert ${this.#or()} into ${other} (id, a, b, c) values (${row}.id + 1, ${row}.b, 1, ${row}.c)`,
      `update ${other} set a = 1 where id = ${row}.a; insert into ${other} (id, b) select ${row}.a, 2 where changes() = 0`,
      `delete from ${other} where id = ${row}.a`,
      `select raise(${raise}) where ${row}.id % 3 = ${this.#below(3)}`,
    ];
    const body = [this.#pick(bodies), ...this.#some(1, () => this.#pick(bodies))].join('; ');
    return `create trigger ${this.#name('r')} ${when} ${event} on ${table} begin ${body}; end`;
  }

  #fullText(): string[] {
    return [
      'create virtual table words using fts5(body)',
      'create trigger words_insert after insert on t1 begin insert into words (rowid, body) values (new.id, new.b); end',
      'create trigger words_delete after delete on t1 begin delete from words where rowid = old.id; end',
    ];
  }

  // ---- writes ----

  #step(): Step {
    const kind = this.#below(20);
    if (kind === 0) return { statements: [this.#columnChange()], changesColumns: true };
    if (kind === 1) return { statements: this.#indexes(this.#pick(TABLES)) };
    if (kind > 7) return { statements: [this.#write()] };
    const writes = (): string[] => [this.#write(), ...this.#some(2, () => this.#write())];
    const end = this.#pick(['rollback to s', 'release s']);
    const nested = this.#chance(0.4) ? ['savepoint s', ...writes(), end, this.#write()] : [];
    // The last ROLLBACK ends a transaction whose COMMIT has failed because of a deferred foreign key.
    const ends = this.#chance(0.85) ? ['commit', 'rollback'] : ['rollback'];
    return { statements: ['begin', ...writes(), ...nested, ...ends] };
  }

  #columnChange(): string {
    const table = this.#pick(TABLES);
    const constant = this.#pick(['7', "'x'", '1.5', "x'01'", '-3', 'true', 'null']);
    return this.#pick([
      `alter table ${table} add column ${this.#name('n')} ${this.#type(false)} default ${constant}`,
      `alter table ${table} add column ${this.#name('n')} as (${this.#pick(EXPRESSIONS)})`,
      `alter table ${table} drop column g${this.#below(this.#names)}`,
      `alter table ${table} rename column g${this.#below(this.#names)} to ${this.#name('n')}`,
    ]);
  }

  #write(): string {
    const table = this.#pick(TABLES);
    const into = `into ${table} (id, a, b, c)`;
    const column = this.#pick([...COLUMNS, 'id']);
    const returning = this.#chance(0.15) ? ' returning id, a' : '';
    const writes = [
      () => `insert ${this.#or()} ${into} values ${this.#rows(1)}`,
      () => `insert ${this.#or()} ${into} values ${this.#rows(2 + this.#below(3))}`,
      () => `insert ${this.#or()} into ${table} (a) values (${this.#value()})`,
      () =>
        `insert ${this.#or()} ${into} select id + 2, b, a, c from ${this.#pick(TABLES)} order by id`,
      () => `insert ${into} values ${this.#rows(2)} on conflict do update set b = excluded.a`,
      () => `insert ${this.#or()} into v values ${this.#rows(2)}`,
      () => `update ${this.#or()} ${table} set ${column} = ${this.#value()} ${this.#where()}`,
      () => `update ${this.#or()} ${table} set ${column} = ${column} + 1 ${this.#where()}`,
      () => `update ${table} set a = a ${this.#where()}`,
      () => `delete from ${table} ${this.#where()}`,
    ];
    return this.#pick(writes)() + returning;
  }

  #or(): string {
    return this.#chance(0.6) ? `or ${this.#pick(CONFLICTS)}` : '';
  }

  #where(): string {
    const id = this.#below(8);
    return this.#pick(['', `where id = ${id}`, `where id > ${id}`, `where id % 2 = ${id % 2}`]);
  }

  #rows(count: number): string {
    const id = (): string =>
      this.#chance(0.93) ? `${this.#below(9) - 1}` : this.#pick(['null', "'x'"]);
    const row = (): string => `(${id()}, ${this.#value()}, ${this.#value()}, ${this.#value()})`;
    return Array.from({ length: count }, row).join(', ');
  }

  #value(): string {
    return this.#chance(0.7) ? `${this.#below(7)}` : this.#pick(RARE_VALUES);
  }

  // ---- chance ----

  #name(prefix: string): string {
    return `${prefix}${this.#names++}`;
  }

  #below(limit: number): number {
    return randomBelow(this.#random, limit);
  }

  #chance(share: number): boolean {
    return this.#random.float() < share;
  }

  #pick<T>(choices: readonly T[]): T {
    return choices[this.#below(choices.length)];
  }

  /** Makes between none and `most` things. */
  #some<T>(most: number, make: () => T): T[] {
    return Array.from({ length: this.#below(most + 1) }, make);
  }
}
