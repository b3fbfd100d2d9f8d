import type { Executor } from '../../../src/client/index.ts';
import {
  batchMigration,
  changeColumns,
  codeMigration,
  defineMigrations,
  type Migrations,
  type Step,
  sqlMigration,
} from '../../../src/migrations/index.ts';

/** A build of the application of workload `upgrades`. */
export interface Release {
  readonly name: string;
  readonly migrations: Migrations;
  /** The writes of this release, each with its table. Old code writes old columns, new code new ones. */
  readonly writes: readonly string[];
  readonly reads: readonly string[];
  /** Adds 25 cents to the product `?`. Each transaction does so once, which shows whether a column change loses a write. */
  readonly raisePrice: string;
  /** The names by which this release knows the table of players, and its column that refers to a team. */
  readonly players: { readonly table: string; readonly column: string };
}

export const PRODUCTS = 12;

const PERSON = sqlMigration(
  '0001_person',
  `create table person (id integer primary key, full_name text not null default '');
   create table team (id integer primary key, title text);
   create table player (id integer primary key, team integer not null references team(id) on delete cascade);
   insert into team values (1, 'a'), (2, 'b');
   create table product (id integer primary key, price real not null);
   insert into product (price) values ${Array.from({ length: PRODUCTS }, () => '(0)').join(', ')};`,
  { kind: 'expand' },
);
const NOTE = sqlMigration('0002_note', 'create table note (id integer primary key, body text)');
const NAME = sqlMigration(
  '0003_name',
  `alter table person add column name text;
   alter table person add column touched integer not null default 0;
   create trigger person_insert after insert on person when new.name is null begin
     update person set name = new.full_name where id = new.id; end;`,
  { kind: 'expand' },
);
/** Counts how often it fills each row, which must be once. */
const FILL = batchMigration('0004_fill', {
  table: 'person',
  key: 'id',
  rows: 4,
  pauseMs: 100,
  run: 'update person set name = coalesce(name, full_name), touched = touched + 1 where id > :after and id <= :upto',
  verify: 'select count(*) from person where name is null',
});
/** Release 1 keeps the old names. */
const ATHLETE = sqlMigration(
  '0004b_athlete',
  'alter table player rename to athlete; alter table athlete rename column team to club',
  { kind: 'expand' },
);
/** A rebuild that the leader lets through beside release 1, which knows the table under its old names. */
const CLUB = sqlMigration(
  '0004bb_club',
  `create table athlete_new (id integer primary key, club int not null references team(id) on delete cascade);
   insert into athlete_new (id, club) select id, club from athlete;
   drop table athlete;
   alter table athlete_new rename to athlete;`,
  { kind: 'auto' },
);
/** Release 1 writes `price` while later ones write `cents`. The fill takes several batches. */
const CENTS: readonly Step[] = changeColumns(
  '0004c_cents',
  'product.price to cents integer not null set cents = round(price * 100), price = cents / 100.0',
).map((step) => (step.step === 'batch' ? { ...step, rows: 4, pauseMs: 100 } : step));
/** What its three steps do to the table. The leader derives their statements, so their own SQL is only an outline. */
const CENTS_DEFINITIONS = [
  'alter table product add column "cents" integer',
  'update product set cents = 0; alter table product alter column price drop not null',
  'alter table product drop column price; alter table product alter column cents set not null',
];
const DROP_NAME = sqlMigration(
  '0005_drop_full_name',
  'drop trigger person_insert; alter table person drop column full_name',
  { kind: 'contract' },
);
/** Release 1 may have to go back through two renames, and release 2 through one. */
const SQUAD = sqlMigration('0005b_squad', 'alter table athlete rename column club to squad', {
  kind: 'auto',
});
const TEXT = sqlMigration('0006_text', 'alter table note add column text text', { kind: 'expand' });
const DROP_BODY = sqlMigration('0007_drop_body', 'alter table note drop column body', {
  kind: 'contract',
  after: ['0006_text'],
});
/** Rebuilds a table to which another one refers. It forbids NULL, so the leader must judge it to be breaking. */
const TEAM = sqlMigration(
  '0008_team',
  `create table team_new (id integer primary key, title text not null default '', size integer not null default 0);
   insert into team_new (id, title) select id, title from team;
   drop table team;
   alter table team_new rename to team;`,
  { kind: 'auto' },
);
const TOKEN_SQL = [
  'create table token (id integer primary key, hash text)',
  "insert into token (hash) select 'h' || id from team",
];
const TOKEN = codeMigration('0009_token', {
  kind: 'expand',
  revision: 1,
  run: async (transaction) => {
    for (const sql of TOKEN_SQL) await transaction.execute(sql);
  },
});
/** Fails at its last statement, so nothing of it may ever be visible. */
const BAD = sqlMigration('9999_bad', 'create table half (x); insert into nowhere values (1)', {
  kind: 'expand',
});
/** The same name with another text. */
const EDITED = sqlMigration('0003_name', 'alter table person add column name text', {
  kind: 'expand',
});

const V1: readonly Step[] = [PERSON, NOTE];
const V2: readonly Step[] = [...V1, NAME, FILL, ATHLETE, CLUB, ...CENTS, DROP_NAME];
const V3: readonly Step[] = [...V2, SQUAD, TEXT, DROP_BODY, TEAM, TOKEN];

const OLD_NAME = "insert into person (full_name) values ('x')";
const NEW_NAME = "insert into person (name) values ('x')";
const OLD_NOTE = "insert into note (body) values ('x')";

function release(
  name: string,
  steps: readonly Step[],
  writes: readonly string[],
  reads: readonly string[],
): Release {
  const migrations = defineMigrations({ entries: steps });
  const table = steps.includes(ATHLETE) ? 'athlete' : 'player';
  const column = steps.includes(SQUAD) ? 'squad' : steps.includes(ATHLETE) ? 'club' : 'team';
  const player = `insert into ${table} (${column}) values (1)`;
  const raise = steps.includes(CENTS[0]) ? 'cents = cents + 25' : 'price = price + 0.25';
  const raisePrice = `update product set ${raise} where id = ?`;
  return {
    name,
    migrations,
    writes: [...writes, player],
    reads,
    raisePrice,
    players: { table, column },
  };
}

const WRITES_2 = [NEW_NAME, OLD_NOTE];
const READS_2 = ['select name from person', 'select body from note'];
/** The releases, in order. */
export const V1_RELEASE = release(
  'v1',
  V1,
  [OLD_NAME, OLD_NOTE],
  ['select full_name from person', 'select body from note'],
);
export const V2_RELEASE = release('v2', V2, WRITES_2, READS_2);
export const V3_RELEASE = release(
  'v3',
  V3,
  [
    NEW_NAME,
    "insert into note (text) values ('x')",
    'update team set size = size + 1 where id = 2',
    "insert into token (hash) values ('x')",
  ],
  ['select name from person', 'select text from note', 'select size from team, token'],
);
/** A release with a migration that cannot succeed, and one that was made from an edited history. */
export const BAD_RELEASE = release('v2-bad', [...V2, BAD], WRITES_2, READS_2);
export const EDITED_RELEASE = release(
  'v2-edited',
  [...V1, EDITED],
  [NEW_NAME],
  ['select name from person'],
);

export const RELEASES: readonly Release[] = [
  V1_RELEASE,
  V2_RELEASE,
  V3_RELEASE,
  BAD_RELEASE,
  EDITED_RELEASE,
];

/** The statements of a migration that change the schema; undefined = there is no such migration. */
export function definitionOf(name: string): string | undefined {
  const step = [...V3, BAD].find((each) => each.name === name);
  if (step !== undefined && CENTS.includes(step)) return CENTS_DEFINITIONS[CENTS.indexOf(step)];
  if (step?.step === 'sql') return step.sql;
  if (step?.step === 'code') return TOKEN_SQL.join(';');
  return step === undefined ? undefined : '';
}

export const BACKFILL = FILL.name;
/** The migrations without a stated kind that older code does not survive. */
export const JUDGED_BREAKING: ReadonlySet<string> = new Set([TEAM.name]);
export const HOPELESS = BAD.name;
/** Tables that a migration renames: old name, new name. */
export const RENAMED_TABLES: ReadonlyMap<string, string> = new Map([['player', 'athlete']]);

/** Returns the only statement that a foreign key must refuse, whatever happened to the connection before. */
export function orphanOf({ table, column }: Release['players']): string {
  return `insert into ${table} (${column}) values (99)`;
}

/** Reads the state of the migrations that a transaction sees. */
export const STATE_SEEN = `select version, floor, chain, fingerprint, gen, phase, x from __quorate_schema_state where ns = 'app'`;
export const HISTORY_SEEN = `select version, name, checksum from __quorate_schema_history where ns = 'app' and kind <> 'contract'`;

export type Reader = Pick<Executor, 'query'>;
