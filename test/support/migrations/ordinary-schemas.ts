import { randomBelow, SeededRandom } from '../../../src/common/base/index.ts';
import { HARD_NAMES, twinOf } from '../hard-names.ts';

/*
 * Generates the schemas and statements of ordinary applications from a seed, to compare migrations with plain SQLite.
 * Each schema has one subject: the column, and its table, that a migration is going to change. Statements are functions
 * of the subject's names, so that each release can run the same statement in its own spelling.
 */

/** What a schema may have, each with the share of schemas that have it if nothing else rules it out. */
const SHARES = {
  'without rowid': 0.15,
  strict: 0.2,
  autoincrement: 0.2,
  'not null': 0.4,
  default: 0.35,
  nocase: 0.3,
  check: 0.3,
  unique: 0.2,
  'generated column': 0.25,
  'compound index': 0.35,
  'partial index': 0.25,
  'expression index': 0.25,
  /** Another table refers to the id of the subject's table, with ON DELETE CASCADE. */
  cascade: 0.4,
  /** Another table refers to the subject itself, with ON UPDATE CASCADE. */
  'referenced column': 0.12,
  'audit trigger': 0.35,
  /** An UPDATE trigger counts the edits of each row, as one that maintains `updated_at` would. */
  'touch trigger': 0.3,
  view: 0.35,
  'instead-of trigger': 0.15,
  /** A full-text index with its own copy of the subject, maintained by triggers. */
  fts5: 0.2,
  /** A full-text index that reads the subject from its table (`content=`). */
  'fts5 external content': 0.04,
} as const;

export type Feature = keyof typeof SHARES;
export type SubjectType = 'text' | 'integer' | 'real';

/** How one release writes the subject in SQL. */
export interface Spelling {
  readonly table: string;
  readonly column: string;
  /** Converts a literal of the original column, for a release that stores the subject in another form. */
  readonly value?: (literal: string) => string;
}

export type SpelledSql = (spelling: Spelling) => string;

/** What one release does before the other gets its turn. */
export interface Turn {
  readonly release: 'old' | 'new';
  /** One statement in autocommit mode, or the statements of a transaction without its BEGIN and its end. */
  readonly statements: readonly SpelledSql[];
  /** How the transaction ends; undefined = there is no transaction. */
  readonly end: 'commit' | 'rollback' | undefined;
}

export interface OrdinarySchema {
  readonly features: ReadonlySet<Feature>;
  /** The names with which `sql` creates the subject. */
  readonly original: Spelling;
  readonly type: SubjectType;
  /** The subject's column definition without its name, such as `text not null default 'none' collate nocase`. */
  readonly definition: string;
  /** A script that creates the schema and a few rows. */
  readonly sql: string;
  /** Statements of two releases. Some violate a constraint on purpose. None depends on the time or on chance. */
  readonly turns: readonly Turn[];
  /** Queries that together return all data, in a defined order. */
  readonly dump: readonly SpelledSql[];
}

export interface SchemaWishes {
  /** Type of the subject. Default: chosen by the seed, mostly text. */
  readonly type?: SubjectType;
  /** Features that the schema must not have. */
  readonly without?: readonly Feature[];
  /** Number of turns. Default: 30. */
  readonly turns?: number;
}

const TABLES = ['user', 'item', '"order"', '"line item"', 'Account', ...HARD_NAMES];
const COLUMNS = ['full_name', 'label', '"group"', '"unit price"', 'date', 'Amount', ...HARD_NAMES];
/** The first values are distinct in every collation and pass every CHECK. The last one fails the CHECK. */
const LITERALS: Readonly<Record<SubjectType, readonly string[]>> = {
  text: ["'ada'", "'Bob Ray'", "'cy'", "'Dé'", "'Ada'", "'o''neil'", "'CY'", "'red fox'", "''"],
  integer: ['1', '20', '300', '4000', '0', '7', '55', '1999', '-1'],
  real: ['1.5', '19.99', '300.0', '0.25', '0.0', '7.1', '55.55', '1999.0', '-1.5'],
};
const FOUND = `create view found as select rowid as id, highlight(search, 0, '[', ']') as marked
  from search where search match 'ada OR cy OR fox'`;
const FIRST_ROWS = 4;
const IDS = 9;

/** Returns the schema and the statements of a seed. */
export function ordinarySchema(seed: number, wishes: SchemaWishes = {}): OrdinarySchema {
  const dice = new Dice(seed);
  const type = wishes.type ?? dice.pick<SubjectType>(['text', 'text', 'text', 'integer', 'real']);
  const features = drawFeatures(dice, type, wishes.without ?? []);
  const original = { table: dice.pick(TABLES), column: dice.pick(COLUMNS) };
  const subject = { features, original, type };
  const definition = definitionOf(subject);
  const statements = [
    ...tablesOf(subject, definition),
    ...indexesOf(subject),
    ...triggersOf(subject),
    ...viewsOf(subject),
    ...searchesOf(subject),
    ...rowsOf(subject),
  ];
  const turns = Array.from({ length: wishes.turns ?? 30 }, () => drawTurn(dice, subject));
  const sql = statements.map((each) => `${each};\n`).join('');
  return { ...subject, definition, sql, turns, dump: dumpOf(subject) };
}

type Subject = Pick<OrdinarySchema, 'features' | 'original' | 'type'>;

class Dice {
  readonly #random: SeededRandom;

  constructor(seed: number) {
    this.#random = new SeededRandom(seed);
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
}

function isFeature(name: string): name is Feature {
  return name in SHARES;
}

function drawFeatures(dice: Dice, type: SubjectType, without: readonly Feature[]): Set<Feature> {
  const all = Object.keys(SHARES).filter(isFeature);
  const features = new Set(all.filter((each) => dice.chance(SHARES[each])));
  for (const feature of without) features.delete(feature);
  if (type !== 'text') {
    for (const each of ['nocase', 'fts5', 'fts5 external content'] as const) features.delete(each);
  }
  if (features.has('without rowid')) features.delete('autoincrement');
  if (features.has('fts5 external content')) features.delete('fts5');
  if (!features.has('unique')) features.delete('referenced column');
  if (!features.has('view')) features.delete('instead-of trigger');
  return features;
}

/** Returns the items whose feature the schema has. */
function chosen<T>({ features }: Subject, choices: readonly (readonly [Feature, ...T[]])[]): T[] {
  return choices.flatMap(([feature, ...items]) => (features.has(feature) ? items : []));
}

/** Returns items about the table or column that JavaScript, but not SQLite, would confuse with `name`, if any. */
function withTwin<T>(name: string, items: (twin: string) => T[]): T[] {
  const twin = twinOf(name);
  return twin === undefined ? [] : items(twin);
}

function definitionOf(subject: Subject): string {
  const { type, original } = subject;
  const constraints = chosen(subject, [
    ['not null', 'not null'],
    ['default', `default ${type === 'text' ? "'none'" : '5'}`],
    ['nocase', 'collate nocase'],
    ['check', `check (${original.column} ${type === 'text' ? "<> ''" : '>= 0'})`],
    ['unique', 'unique'],
  ]);
  return [type, ...constraints].join(' ');
}

function tablesOf(subject: Subject, definition: string): string[] {
  const { features, type } = subject;
  const { table, column } = subject.original;
  const derived = type === 'text' ? `lower(${column})` : `${column} * 2`;
  const columns = [
    `id integer primary key${features.has('autoincrement') ? ' autoincrement' : ''}`,
    'org integer not null default 1',
    `${column} ${definition}`,
    'note text',
    'edits integer not null default 0',
    ...withTwin(column, (twin) => [`${twin} text default 'twin'`]),
    ...chosen(subject, [['generated column', `derived ${type} as (${derived})`]]),
  ];
  const options = chosen(subject, [
    ['strict', 'strict'],
    ['without rowid', 'without rowid'],
  ]);
  return [
    `create table ${table} (${columns.join(', ')}) ${options.join(', ')}`.trim(),
    ...withTwin(table, (twin) => [
      `create table ${twin} (id integer primary key, ${column} text)`,
      `create unique index of_twin on ${twin} (${column})`,
    ]),
    ...chosen(subject, [
      [
        'cascade',
        `create table child (id integer primary key, parent integer not null references ${table} (id) on delete cascade)`,
      ],
      [
        'referenced column',
        `create table mention (id integer primary key, target ${type} references ${table} (${column}) on update cascade on delete set null)`,
      ],
      ['audit trigger', 'create table audit (event text, subject integer, was, became)'],
    ]),
  ];
}

function indexesOf(subject: Subject): string[] {
  const { table, column } = subject.original;
  const expression = subject.type === 'text' ? `lower(${column})` : `abs(${column})`;
  return chosen(subject, [
    ['compound index', `create index by_org on ${table} (org, ${column} desc)`],
    ['partial index', `create index noted on ${table} (note) where ${column} is not null`],
    ['expression index', `create index by_expression on ${table} (${expression})`],
  ]);
}

function triggersOf(subject: Subject): string[] {
  const { table, column } = subject.original;
  const audit = (name: string, event: string, values: string): string =>
    `create trigger audit_${name} after ${event} on ${table} begin insert into audit values ('${name}', ${values}); end`;
  return chosen(subject, [
    [
      'audit trigger',
      audit('insert', 'insert', `new.id, null, new.${column}`),
      audit('update', `update of ${column}`, `new.id, old.${column}, new.${column}`),
      audit('delete', 'delete', `old.id, old.${column}, null`),
    ],
    [
      'touch trigger',
      `create trigger touch after update on ${table} when new.edits = old.edits begin update ${table} set edits = old.edits + 1 where id = new.id; end`,
    ],
  ]);
}

function viewsOf(subject: Subject): string[] {
  const { table, column } = subject.original;
  return chosen(subject, [
    ['view', `create view listing as select id, ${column} as shown from ${table} where org < 3`],
    [
      'instead-of trigger',
      `create trigger listing_update instead of update on listing begin update ${table} set ${column} = new.shown where id = old.id; end`,
    ],
  ]);
}

function searchesOf(subject: Subject): string[] {
  const { table, column } = subject.original;
  const maintained = (add: string, remove: string): string[] => [
    `create trigger search_insert after insert on ${table} begin ${add}; end`,
    `create trigger search_delete after delete on ${table} begin ${remove}; end`,
    `create trigger search_update after update of ${column} on ${table} begin ${remove}; ${add}; end`,
  ];
  return chosen(subject, [
    [
      'fts5',
      'create virtual table search using fts5 (words)',
      FOUND,
      ...maintained(
        `insert or replace into search (rowid, words) values (new.id, new.${column})`,
        'delete from search where rowid = old.id',
      ),
    ],
    [
      'fts5 external content',
      `create virtual table search using fts5 (${column}, content=${table}, content_rowid=id)`,
      FOUND,
      ...maintained(
        `insert into search (rowid, ${column}) values (new.id, new.${column})`,
        `insert into search (search, rowid, ${column}) values ('delete', old.id, old.${column})`,
      ),
    ],
  ]);
}

function rowsOf(subject: Subject): string[] {
  const { table, column } = subject.original;
  const literals = LITERALS[subject.type];
  const rows = literals
    .slice(0, FIRST_ROWS)
    .map((each, i) => `(${i + 1}, ${1 + (i % 3)}, ${each})`);
  return [
    `insert into ${table} (id, org, ${column}) values ${rows.join(', ')}`,
    ...chosen(subject, [
      ['cascade', 'insert into child (parent) values (1), (1), (2), (4)'],
      [
        'referenced column',
        `insert into mention (target) values (${literals[0]}), (${literals[2]})`,
      ],
    ]),
  ];
}

function drawTurn(dice: Dice, subject: Subject): Turn {
  const release = dice.chance(0.5) ? 'old' : 'new';
  if (dice.chance(0.75)) {
    return { release, statements: [drawStatement(dice, subject)], end: undefined };
  }
  const statements = Array.from({ length: 2 + dice.below(3) }, () => drawStatement(dice, subject));
  return { release, statements, end: dice.chance(0.8) ? 'commit' : 'rollback' };
}

function drawStatement(dice: Dice, subject: Subject): SpelledSql {
  const id = 1 + dice.below(IDS);
  const org = 1 + dice.below(3);
  const literal = dice.chance(0.1) ? 'null' : dice.pick(LITERALS[subject.type]);
  const value = (s: Spelling): string => s.value?.(literal) ?? literal;
  const insert = (s: Spelling): string =>
    `into ${s.table} (id, org, ${s.column}) values (${id}, ${org}, ${value(s)})`;
  const search: SpelledSql = () =>
    "select rowid from search where search match 'ada OR cy OR fox' order by rowid";
  return dice.pick<SpelledSql>([
    (s) => `insert ${insert(s)}`,
    (s) => `insert or ignore ${insert(s)}`,
    (s) => `insert ${insert(s)} on conflict (id) do update set ${s.column} = excluded.${s.column}`,
    (s) => `insert into ${s.table} (${s.column}) values (${value(s)}) returning id, ${s.column}`,
    (s) => `insert into ${s.table} (id, note) values (${id}, 'bare') returning ${s.column}`,
    (s) => `update ${s.table} set ${s.column} = ${value(s)} where id = ${id}`,
    (s) => `update ${s.table} set ${s.column} = ${value(s)} where id = ${id} returning ${s.column}`,
    (s) => `update ${s.table} set note = 'seen ${id}' where ${s.column} = ${value(s)}`,
    (s) => `update ${s.table} set org = ${org} where id = ${id}`,
    (s) => `delete from ${s.table} where id = ${id}`,
    (s) => `delete from ${s.table} where ${s.column} = ${value(s)} and org = ${org}`,
    (s) => `select id, ${s.column} from ${s.table} order by ${s.column}, id`,
    (s) => `select count(*) as n from ${s.table} t where t.${s.column} >= ${value(s)}`,
    ...withTwin<SpelledSql>(subject.original.table, (twin) => [
      () => `insert into ${twin} (id, ${subject.original.column}) values (${id}, ${literal})`,
    ]),
    ...withTwin<SpelledSql>(subject.original.column, (twin) => [
      (s) => `insert into ${s.table} (id, ${twin}) values (${id}, 'own') returning ${s.column}`,
      (s) => `update ${s.table} set ${twin} = 'set' where id = ${id} returning ${s.column}`,
    ]),
    ...chosen<SpelledSql>(subject, [
      ['cascade', () => `insert into child (parent) values (${id})`],
      ['referenced column', (s) => `insert into mention (target) values (${value(s)})`],
      ['generated column', (s) => `select derived from ${s.table} where id = ${id}`],
      ['view', () => 'select * from listing order by id'],
      ['instead-of trigger', (s) => `update listing set shown = ${value(s)} where id = ${id}`],
      ['fts5', search],
      ['fts5 external content', search],
    ]),
  ]);
}

function dumpOf(subject: Subject): SpelledSql[] {
  const searched = [
    () => 'select rowid, * from search order by rowid',
    () => 'select * from found order by id',
  ];
  return [
    (s) => `select id, org, ${s.column}, note, edits from ${s.table} order by id`,
    ...withTwin<SpelledSql>(subject.original.table, (twin) => [
      () => `select * from ${twin} order by id`,
    ]),
    ...withTwin<SpelledSql>(subject.original.column, (twin) => [
      (s) => `select id, ${twin} from ${s.table} order by id`,
    ]),
    ...chosen<SpelledSql>(subject, [
      ['generated column', (s) => `select id, derived from ${s.table} order by id`],
      ['cascade', () => 'select * from child order by id'],
      ['referenced column', () => 'select * from mention order by id'],
      // The order in which one statement visits its rows depends on the query plan, so the audit is sorted.
      ['audit trigger', () => 'select * from audit order by 1, 2, 3, 4'],
      ['view', () => 'select * from listing order by id'],
      ['fts5', ...searched],
      ['fts5 external content', ...searched],
    ]),
  ];
}
