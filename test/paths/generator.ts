// Seeded schemas and statements as applications have them, with values from 10 bytes to 5 MB.
import { randomBelow, SeededRandom } from '../../src/common/base/index.ts';
import { HardNames } from '../support/hard-names.ts';

export interface Call {
  readonly sql: string;
  readonly args: (string | number)[];
}

/** The statement that gets the faults, and what runs before and after it. */
export interface Program {
  readonly before: readonly Call[];
  readonly target: Call;
  readonly after: readonly Call[];
}

/** Lengths of texts: the usual ones, and others on both sides of each limit of a fast path. */
const SHORT = [10, 10, 40, 200, 900];
const LONG = [3_000, 5_000, 9_000, 15_000, 17_000, 20_000, 40_000, 66_000];
const HUGE = [300_000, 1_700_000, 5_000_000];
const IDS = 12;

export class Generator {
  readonly #random: SeededRandom;
  readonly #names: HardNames;
  readonly #hugeShare: number;
  readonly #hasRowid: boolean;
  readonly #hasTextKey: boolean;
  readonly hasSearch: boolean;
  readonly hasPlaces: boolean;
  /** Whether the changed rows of `item` are logged. */
  readonly isLogged: boolean;
  /** The statements that create the tables. */
  readonly schema: string[];
  /** Queries that return all that is stored. */
  readonly dump: string[];

  /** `hugeShare` is the share of texts that have hundreds of kilobytes or more. */
  constructor(seed: number, hugeShare: number) {
    this.#random = new SeededRandom(seed);
    this.#names = new HardNames(seed, ['part', 'note', 'place'], ['factor', 'body', 'amount']);
    this.#hugeShare = hugeShare;
    this.#hasRowid = this.chance(0.75);
    this.#hasTextKey = seed % 3 === 0;
    this.hasSearch = this.chance(0.4);
    this.hasPlaces = this.chance(0.4);
    this.isLogged = this.chance(0.4);
    this.schema = [...this.#tables(), ...this.#triggers()].map((sql) => this.#names.sql(sql));
    this.dump = [
      'select * from item order by id',
      'select * from part order by id',
      'select * from audit order by rowid',
      ...(this.hasPlaces ? ['select * from place order by id'] : []),
      ...(this.hasSearch ? ['select rowid, * from note order by rowid'] : []),
      ...(this.hasSearch ? ["select rowid from note('w1 OR w3') order by rowid"] : []),
    ].map((sql) => this.#names.sql(sql));
  }

  chance(share: number): boolean {
    return this.#random.float() < share;
  }

  below(limit: number): number {
    return randomBelow(this.#random, limit);
  }

  pick<T>(choices: readonly T[]): T {
    return choices[this.below(choices.length)];
  }

  #maybe(share: number, ...texts: string[]): string[] {
    return this.chance(share) ? texts : [];
  }

  #tables(): string[] {
    const isPlain = this.chance(0.35);
    const constraint = (...choices: string[]): string => (isPlain ? '' : this.pick(choices));
    const key = this.#hasRowid ? this.pick(['', '', 'autoincrement']) : '';
    const columns = [
      `id integer primary key ${key}`,
      `n integer ${constraint('', 'not null', 'check (n < 400)', 'unique', 'unique on conflict replace')}`,
      'factor real default 2',
      `body text ${constraint('', '', 'not null on conflict fail', 'collate nocase')}`,
      ...this.#maybe(0.2, `twice text as (body || body) ${this.pick(['virtual', 'stored'])}`),
    ];
    const options = [...this.#maybe(0.5, 'strict'), ...(this.#hasRowid ? [] : ['without rowid'])];
    const reference = constraint(
      '',
      'references item on delete cascade',
      'references item on delete set null on update cascade',
      'references item deferrable initially deferred',
    );
    return [
      ...this.#maybe(0.2, 'pragma auto_vacuum = full'),
      `create table item (${columns.join(', ')}) ${options.join(', ')}`,
      `create table part (id integer primary key, item integer ${reference}, amount integer) ${this.pick(['', 'strict'])}`,
      'create table audit (what, size)',
      ...this.#maybe(0.4, 'create index item_by_n on item (n, factor)'),
      ...this.#maybe(0.2, 'create index item_by_body on item (body) where n > 100'),
      ...(this.#hasTextKey ? ['create index item_by_key on item (quorate_search_key(body))'] : []),
      'create index single_part on part (-id) where amount = 1 and item = 2',
      ...(this.hasSearch ? ['create virtual table note using fts5 (body)'] : []),
      ...(this.hasPlaces ? ['create virtual table place using rtree (id, x0, x1)'] : []),
    ];
  }

  #triggers(): string[] {
    const trigger = (name: string, when: string, body: string): string =>
      `create trigger ${name} ${when} begin ${body}; end`;
    const raise = `select raise(${this.pick(['abort', 'fail', 'rollback'])}, 'refused')`;
    return [
      ...this.#maybe(
        0.3,
        trigger('changed', 'after update on item', "insert into audit values ('update', old.n)"),
      ),
      ...this.#maybe(
        0.2,
        trigger('tried', 'before insert on item', "insert into audit values ('try', new.n)"),
      ),
      ...this.#maybe(
        0.2,
        trigger('kept', 'after delete on item', "insert into audit values (old.body || '!', 0)"),
      ),
      ...this.#maybe(
        0.2,
        trigger(
          'counted',
          'after insert on part',
          'update item set n = n * factor where id = new.item',
        ),
      ),
      ...this.#maybe(
        this.hasSearch ? 0.5 : 0,
        trigger('indexed', 'after insert on item', 'insert into note values (new.body)'),
      ),
      ...this.#maybe(0.25, trigger('guarded', 'before update on item when new.n % 7 = 0', raise)),
    ];
  }

  #text(): string {
    const lengths = this.chance(this.#hugeShare) ? HUGE : this.chance(0.2) ? LONG : SHORT;
    const length = this.pick(lengths);
    const words = Array.from({ length: 9 }, () => `w${this.below(30)} `).join('');
    return words.repeat(Math.ceil(length / words.length)).slice(0, length);
  }

  #id(): number {
    return 1 + this.below(IDS);
  }

  #n(): number | string {
    return this.chance(0.04) ? 'many' : this.below(300);
  }

  /** The rows with which a database begins. */
  rows(): Call[] {
    return Array.from({ length: 7 }, (_, i) => [
      {
        sql: 'insert into item (id, n, factor, body) values (?, ?, ?, ?)',
        args: [i + 1, 100 + i, this.pick([1, 1, 2, 0.5]), this.#text()],
      },
      { sql: 'insert into part (item, amount) values (?, 1)', args: [1 + this.below(i + 1)] },
    ])
      .flat()
      .map(({ sql, args }) => ({ sql: this.#names.sql(sql), args }));
  }

  write(): Call {
    const or = this.pick(['', '', '', '', 'or ignore', 'or replace', 'or fail', 'or rollback']);
    const returning = this.pick(['', '', '', 'returning id, n', 'returning body']);
    const row = (): Call['args'] => [this.#id(), this.#n(), this.#text()];
    const insert = `insert ${or} into item (id, n, body) values (?, ?, ?)`;
    const makers: (() => [string, ...Call['args']])[] = [
      () => [`${insert} ${returning}`, ...row()],
      () => [`${insert}, (?, ?, ?) ${returning}`, ...row(), ...row()],
      () => [`${insert} on conflict do update set n = n + 1, body = excluded.body`, ...row()],
      () => [`update ${or} item set n = n + 10 ${returning}`],
      () => [`update ${or} item set n = n + 1 where id = ? ${returning}`, this.#id()],
      () => [`update ${or} item set n = n * factor where id >= ?`, this.#id()],
      () => [`update ${or} item set n = n % 97 + id * 100 % 7 where n > 200`],
      () => [`update ${or} item set id = id + factor where id > ? and id < 30`, this.#id()],
      () => ['update item set body = ? where id = ?', this.#text(), this.#id()],
      () => ["update item set n = n + 1 where id = ? and body regexp '^w1'", this.#id()],
      () => ["update item set n = n + 1, body = body || '.' where id <= ?", this.#id()],
      () => [
        "update item set n = n + 1, factor = json_extract(iif(id = ?, '{', '2'), '$')",
        this.#id(),
      ],
      () => [
        'update item set n = n + 1 where body like ?',
        this.pick(['%w1 %', `%${'_'.repeat(80)}%`]),
      ],
      () => [`delete from item where id = ? ${returning}`, this.#id()],
      () => ['delete from item where id > ? and length(body) > 20', 6 + this.#id()],
      () => ['insert or replace into part values (?, ?, ?)', this.#id(), this.#id(), this.#n()],
      () => [
        `insert ${or} into part values (?, 1, 1), (?, ?, ?)`,
        20 + this.#id(),
        this.#id(),
        this.#id(),
        this.#n(),
      ],
      () => [
        'update part set amount = amount + (select n * factor from item where id = part.item)',
      ],
      () => ['delete from part where id > ?', this.#id()],
      () => ['insert into audit select n, length(body || body) from item where id < ?', this.#id()],
      () => ['delete from audit'],
      () => ['update item set n = n + 1 where id = ?', this.#id()],
      () => ['insert into audit values (?, 0)', this.#text()],
      () => ['insert or rollback into part values (99, 1, 1), (99, 1, 2)'],
      () => ['insert or rollback into part values (?, null, 1)', 1 + this.below(3)],
      () => ['insert or rollback into item (id, n) values (?, 0)', 1 + this.below(3)],
    ];
    const virtual: typeof makers = [];
    if (this.hasSearch) {
      virtual.push(
        () => [`insert ${or} into note (rowid, body) values (?, ?)`, this.#id(), this.#text()],
        () => [
          'insert or replace into note (rowid, body) select id, body from item where id = ?',
          this.#id(),
        ],
        () => ['delete from note where rowid = ?', this.#id()],
      );
    }
    if (this.hasPlaces) {
      virtual.push(
        () => ['insert or replace into place values (?, ?, 50)', this.#id(), this.below(60)],
        () => ['insert or replace into place select id, 0, id from item'],
        () => ['delete from place where x1 > ?', this.below(60)],
      );
    }
    const [sql, ...args] = this.pick(virtual.length > 0 && this.chance(0.3) ? virtual : makers)();
    return { sql: this.#names.sql(sql.replaceAll(/ +/g, ' ').trim()), args };
  }

  query(): Call {
    const makers: (() => [string, ...Call['args']])[] = [
      () => ['select * from item where id = ?', this.#id()],
      () => ['select id, n, length(body) from item order by n, id'],
      () => ['select count(*), sum(n), max(body) from item'],
      () => [
        "select id, quorate_casefold('É' || body), body regexp 'w1\\d? w2' from item order by id",
      ],
      () => ['select id, length(body || body) from item order by id'],
      () => [
        'select id from item where body like ? order by id',
        `%${'_'.repeat(this.pick([5, 80]))}%`,
      ],
      () => ["select printf('%s%s', body, body) is null from item order by id"],
      () => ['select json_group_array(body) from (select body from item order by id)'],
      () => ['select length(?)', this.#text()],
      () => [
        'select item.id, sum(amount) from item join part on item = item.id group by 1 order by 1',
      ],
      () => [
        'select abs(iif(id = ?, -9223372036854775807 - 1, n)) from item order by id',
        this.#id(),
      ],
      () => [
        `select id, (select json_group_array(json_object('id', id, 'of', amount) order by id) from part where item = item.id)
          from item order by id limit ? offset ?`,
        this.pick([2, 2, 5]),
        this.below(4),
      ],
      () => [
        'select id from item where id in (select value from json_each(?)) order by id',
        `[${this.#id()}, 3]`,
      ],
      () => [
        'select id from item where body like ? order by id',
        `${this.pick(['', '%'])}w${this.below(3)}%`,
      ],
      () => ['select * from missing'],
      () => [this.pick(CHECKS)],
      () => [this.pick(this.dump)],
    ];
    const searches: typeof makers = [
      () => ['select rowid, body from note(?) order by rowid limit ?', `w${this.below(3)}*`, 3],
      () => [
        'select id from item where id in (select rowid from note(?)) order by id',
        `w${this.below(30)}`,
      ],
      () => ['select rowid from note(?) order by rank, rowid', `w${this.below(30)} OR w1`],
    ];
    const [sql, ...args] = this.pick(this.hasSearch && this.chance(0.3) ? searches : makers)();
    return { sql: this.#names.sql(sql), args };
  }

  /** One statement with changing values, of which only some let SQLite use a partial index. */
  repeated(writes: boolean): Call[] {
    const newest = 'select id from part where amount = ? and item = ? order by -id limit ?';
    const sql = this.#names.sql(writes ? `insert into audit select 'newest', (${newest})` : newest);
    return Array.from({ length: 8 }, () => ({ sql, args: [1, this.pick([2, 2, 3, 4]), 1] }));
  }

  /** A query for the counters of the connection. Virtual tables add to total_changes() when they see fit. */
  counters(): Call {
    const total = this.hasSearch || this.hasPlaces ? '' : ', total_changes()';
    // FTS5 can set the last row id when it writes its buffer, and the oracle's savepoints change when it does that.
    const rowid = this.hasSearch ? '' : ', last_insert_rowid()';
    return { sql: `select changes()${rowid}${total}`, args: [] };
  }
}

export const CHECKS = ['pragma integrity_check', 'select * from pragma_quick_check'];
