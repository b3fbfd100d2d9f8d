import { randomBelow, SeededRandom } from '../../../src/common/base/index.ts';
import { twinOf } from '../hard-names.ts';
import { picker } from '../picker.ts';
import { LARGE_TEXT } from '../settings/large-text.ts';
import { type Feature, type OrdinarySchema, ordinarySchema } from './ordinary-schemas.ts';

/*
 * Generates a type change, a split, a merge or a NOT NULL for an ordinary schema. Every statement of the new release has
 * a twin for the original schema, so that plain SQLite, which never sees the change, says what its result must be.
 */

export const OPERATIONS = ['type', 'split', 'merge', 'require'] as const;
export type Operation = (typeof OPERATIONS)[number];

/** A statement, and the one that has the same effect and the same result in the original schema. */
export interface Twins {
  readonly sql: string;
  readonly plain: string;
}

export interface OrdinaryChange {
  readonly schema: OrdinarySchema;
  /** The first migration, which needs foreign keys off. */
  readonly first: string;
  /** A contract that drops the indexes and views of the old column; '' if there are none, or the author forgot it. */
  readonly contract: string;
  readonly line: string;
  /** True if nothing stands in the way of the change, so that it must be carried out. */
  readonly isPossible: boolean;
  /** For 'require': the statement with which plain SQLite replaces NULL. Otherwise ''. */
  readonly replacement: string;
  /** The query with which the new release reads the whole table. */
  readonly dump: Twins;
  /** Returns the next statement of a release. `isShared` = the table has both the old and the new columns. */
  draw(release: 'old' | 'new', isShared?: boolean): Twins;
}

/** Features that rule out a change with a second column. */
const OBSTACLES: readonly Feature[] = [
  'without rowid',
  'unique',
  'generated column',
  'audit trigger',
  'fts5',
  'fts5 external content',
];
const INDEXES = [
  ['compound index', 'index by_org'],
  ['partial index', 'index noted'],
  ['expression index', 'index by_expression'],
  ['view', 'view listing'],
] as const;
const VALUES = {
  text: ["'ada'", "'Ada'", "'Bob Ray'", "'cy'", "'none'", "'é'", "''", 'null'],
  integer: ['1', '20', '5', '0', '7', '-1', 'null'],
  real: ['1.5', '19.99', '5.0', '0.07', '0.0', '-1.5', 'null'],
};

/** How the old columns become the new ones and back. The expressions are functions of the other side's values. */
interface Conversion {
  readonly fresh: readonly string[];
  readonly type: string;
  readonly there: (old: readonly string[]) => readonly string[];
  readonly back: (fresh: readonly string[]) => readonly string[];
  /** The successors of the schema's default and CHECK, for each new column. */
  readonly defaults: readonly string[];
  readonly check: string;
}

const TYPE_CHANGES: Readonly<Record<OrdinarySchema['type'], Conversion>> = {
  text: {
    fresh: ['coded'],
    type: 'text',
    there: ([value]) => [`json_array(${value}) || iif(${value} is null, null, '')`],
    back: ([coded]) => [`${coded} ->> 0`],
    defaults: [`'["none"]'`],
    check: `coded <> '[""]'`,
  },
  integer: {
    fresh: ['digits'],
    type: 'text',
    there: ([value]) => [`cast(${value} as text)`],
    back: ([digits]) => [`cast(${digits} as integer)`],
    defaults: ["'5'"],
    check: "digits not like '-%'",
  },
  real: {
    fresh: ['cents'],
    type: 'integer',
    there: ([value]) => [`round(${value} * 100)`],
    back: ([cents]) => [`${cents} / 100.0`],
    defaults: ['500'],
    check: 'cents >= 0',
  },
};

const SPLIT: Conversion = {
  fresh: ['initial', 'rest'],
  type: 'text',
  there: ([value]) => [`substr(${value}, 1, 1)`, `substr(${value}, 2)`],
  back: ([initial, rest]) => [`${initial} || ${rest}`],
  defaults: ["'n'", "'one'"],
  check: "initial <> ''",
};

const MERGE: Conversion = {
  fresh: ['whole'],
  type: 'text',
  there: ([value, suffix]) => [`nullif(json_array(${value}, ${suffix}), '[null,null]')`],
  back: ([whole]) => [`${whole} ->> 0`, `${whole} ->> 1`],
  defaults: [`'["none",null]'`],
  check: "whole ->> 0 <> ''",
};

/** Returns the schema, the change and the statements of a seed. */
export function ordinaryChange(seed: number, operation: Operation): OrdinaryChange {
  const random = new SeededRandom(seed + 1_000_003);
  const chance = (share: number): boolean => random.float() < share;
  const pick = picker(random);
  const schema = ordinarySchema(seed, {
    ...(operation === 'split' || operation === 'merge' ? { type: 'text' } : {}),
    without: chance(0.6) ? OBSTACLES : [],
  });
  const { features, type } = schema;
  const { table, column } = schema.original;
  const isRequire = operation === 'require';
  const old = operation === 'merge' ? [column, 'suffix'] : [column];
  const conversion = { type: TYPE_CHANGES[type], split: SPLIT, merge: MERGE }[
    isRequire ? 'type' : operation
  ];
  const fresh = isRequire ? old : conversion.fresh;
  const there = (values: readonly string[]) => (isRequire ? values : conversion.there(values));

  const isPlain = operation === 'type' && !features.has('default') && !features.has('nocase');
  const hasKey = isPlain && chance(0.4);
  const index = chance(0.3) ? (isPlain && chance(0.5) ? 'unique' : 'indexed') : '';
  const key = (target: string): string => `references lookup (${target}) on delete cascade`;
  const defined = `${column} ${schema.definition}`;
  const first = [
    schema.sql.replace(defined, hasKey ? `${defined} ${key('value')}` : defined),
    `update ${table} set note = ${LARGE_TEXT} where id = 2;`,
    operation === 'merge' && `alter table ${table} add column suffix text;`,
    index !== '' && `create ${index.replace('indexed', '')} index own on ${table} (${column});`,
    `create table lookup (value ${type} unique, converted ${conversion.type} unique);`,
    `insert or ignore into lookup (value) select ${column} from ${table};`,
    `insert or ignore into lookup (value) values (${VALUES[type].slice(1).join('), (')});`,
    `update lookup set converted = ${TYPE_CHANGES[type].there(['value'])[0]};`,
  ].filter((each) => each !== false);

  // A careless author leaves out some successors. Such a change must be refused if the column needs one of them.
  const isCareless = chance(0.25);
  let hasForgotten = false;
  const successor = (isNeeded: boolean, sql: string): string[] => {
    const forgets = isNeeded && isCareless && chance(0.5);
    hasForgotten ||= forgets;
    return isNeeded && !forgets ? [sql] : [];
  };
  const definitions = conversion.fresh.map((name, i) =>
    [
      `${name} ${conversion.type}`,
      ...(features.has('not null') ? ['not null'] : []),
      ...successor(features.has('default'), `default ${conversion.defaults[i]}`),
      ...successor(features.has('check') && i === 0, `check (${conversion.check})`),
      ...successor(hasKey, key('converted')),
      ...successor(index !== '' && i === 0, index),
    ].join(' '),
  );
  const drops = INDEXES.flatMap(([feature, object]) =>
    successor(features.has(feature) && !isRequire, `drop ${object};`),
  );
  const sets = (columns: readonly string[], values: readonly string[]): string =>
    columns.map((each, i) => `${each} = ${values[i]}`).join(', ');
  const filler = VALUES[type][3];
  const line = isRequire
    ? `${table}.${column} to ${column} ${type} not null set ${column} = ${filler}`
    : `${table}.${old.join(', ')} to ${definitions.join(', ')} set ${sets(fresh, there(old))}, ${sets(old, conversion.back(fresh))}`;

  const draw = (release: 'old' | 'new', isShared = false): Twins => {
    const id = 1 + randomBelow(random, 9);
    const isNew = release === 'new';
    const value = pick(VALUES[type].filter((each) => !(isNew && isRequire && each === 'null')));
    const values = [value, ...old.slice(1).map(() => (value === 'null' ? value : pick(SUFFIXES)))];
    const form = pick(FORMS.slice(isNew && isRequire ? 1 : 0));
    // A write-back also sets the other release's columns, to what `SELECT *` gave at some earlier time.
    const stale = [pick(VALUES[type].slice(0, -3)), ...old.slice(1).map(() => pick(SUFFIXES))];
    const writesBack = isShared && !isRequire && index !== 'unique' && !hasKey && chance(0.3);
    const spell = (columns: readonly string[], given: readonly string[], read: readonly string[]) =>
      form({
        table,
        id,
        columns,
        values: given,
        sets: sets(columns, given),
        read: read.join(', '),
      });
    const plain = spell(old, values, isNew ? there(old) : old);
    if (!writesBack) return { sql: isNew ? spell(fresh, there(values), fresh) : plain, plain };
    const both = isNew ? [...stale, ...there(values)] : [...values, ...there(stale)];
    return { sql: spell([...old, ...fresh], both, isNew ? fresh : old), plain };
  };
  const dumpOf = (read: readonly string[]): string =>
    `select id, org, note, edits, ${read.join(', ')} from ${table} order by id`;
  return {
    schema,
    first: first.join('\n'),
    contract: drops.join('\n'),
    line,
    isPossible:
      !hasForgotten &&
      twinOf(column) === undefined &&
      !OBSTACLES.some((each) => features.has(each)),
    replacement: isRequire
      ? `update ${table} set ${column} = ${filler} where ${column} is null`
      : '',
    dump: { sql: dumpOf(fresh), plain: dumpOf(there(old)) },
    draw,
  };
}

const SUFFIXES = ['null', "'jr'", "''"];

interface Write {
  readonly table: string;
  readonly id: number;
  readonly columns: readonly string[];
  readonly values: readonly string[];
  /** The SET list that assigns `values` to `columns`. */
  readonly sets: string;
  /** The result columns with which the release reads the subject. */
  readonly read: string;
}

function into({ table, id, columns, values }: Write): string {
  return `into ${table} (id, ${columns.join(', ')}) values (${id}, ${values.join(', ')})`;
}

/** The first form omits the subject. */
const FORMS: readonly ((write: Write) => string)[] = [
  (w) => `insert into ${w.table} (id, note) values (${w.id}, 'bare') returning id, ${w.read}`,
  (w) => `insert ${into(w)} returning id, ${w.read}`,
  (w) => `insert or ignore ${into(w)}`,
  (w) => `insert or fail ${into(w)}`,
  (w) => `replace ${into(w)}`,
  (w) => {
    const sets = w.columns.map((each) => `${each} = excluded.${each}`);
    return `insert ${into(w)} on conflict (id) do update set ${sets.join(', ')}`;
  },
  (w) => `update ${w.table} set ${w.sets} where id = ${w.id} returning id, ${w.read}`,
  (w) => `update or ignore ${w.table} set ${w.sets}, org = 2 where id = ${w.id}`,
  (w) => `update or replace ${w.table} set ${w.sets} where id = ${w.id}`,
  (w) => `update ${w.table} set note = 'both', ${w.sets} where id in (${w.id}, ${w.id + 1})`,
  (w) => `update ${w.table} set id = ${w.id + 20} where id = ${w.id}`,
  (w) => `delete from ${w.table} where id = ${w.id} returning ${w.read}`,
  (w) => `delete from lookup where rowid = ${w.id}`,
];
