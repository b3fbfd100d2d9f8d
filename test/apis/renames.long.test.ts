import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { connect, type Database, defineMigrations, sqlMigration } from '../../dist/index.js';
import { nameIn } from '../../src/common/sql/index.ts';
import { collidingNames, onlyAnswer } from '../support/migrations/colliding-names.ts';
import {
  type OrdinarySchema,
  ordinarySchema,
  type SpelledSql,
  type Spelling,
  type Turn,
} from '../support/migrations/ordinary-schemas.ts';
import { IS_SEARCH, seedsOr } from '../support/seeds.ts';
import { LARGE_TEXT } from '../support/settings/large-text.ts';
import { seedGroups } from '../support/settings/seed-groups.ts';
import { SeededCluster } from '../support/settings/seeded-cluster.ts';
import { loadSqlite, PlainSqlite } from './sqlite.ts';

/* Two releases write in turn across a rename. Each gets the answers of plain SQLite with the schema that it knows. */

/** For a longer search: QUORATE_RUNS=1000 npx vitest run test/apis/renames */
const SEEDS = seedsOr(6);

const counts = new Map<string, number>();
const count = (what: string): void => void counts.set(what, (counts.get(what) ?? 0) + 1);

await loadSqlite();

afterAll(() => {
  if (IS_SEARCH) console.log(Object.fromEntries(counts));
});

interface Answer {
  readonly columns: readonly string[];
  readonly rows: readonly unknown[];
}

/** Returns the columns and rows of a statement, or its error. ALTER TABLE may add quotes to the text of a CHECK. */
async function outcome(run: () => Answer | Promise<Answer>): Promise<unknown> {
  try {
    const { columns, rows } = await run();
    return [columns, ...rows.map((row) => columns.map((_, i) => Object(row)[i]))];
  } catch (error) {
    const message = error instanceof Error ? error.message : '';
    const text = message.replace(/^SQLITE_\w+: sqlite3 result code \d+: /, '');
    return text.replace(/^(CHECK constraint failed).*/, '$1');
  }
}

/** The same data in plain SQLite, once with the old schema and once with the new. */
class Oracle {
  readonly #databases = { old: new PlainSqlite(), new: new PlainSqlite() };
  readonly spellings: Readonly<Record<Turn['release'], Spelling>>;

  constructor({ sql, original }: OrdinarySchema, rename: string, renamed: Spelling) {
    this.spellings = { old: original, new: renamed };
    this.#databases.old.run(sql);
    this.#databases.new.run(sql + rename);
  }

  /** Runs a statement in both databases. */
  async answers(sql: SpelledSql): Promise<Record<Turn['release'], unknown>> {
    return {
      old: await outcome(() => this.#databases.old.runWhole(sql(this.spellings.old))),
      new: await outcome(() => this.#databases.new.runWhole(sql(this.spellings.new))),
    };
  }

  close(): void {
    for (const database of Object.values(this.#databases)) database.close();
  }
}

/** Returns the rename of a seed: of the column, or for every third seed of the table, quoted as Drizzle Kit does. */
function renameOf(seed: number, { table, column }: Spelling): [sql: string, renamed: Spelling] {
  return seed % 3 === 0
    ? [`ALTER TABLE ${table} RENAME TO \`moved\``, { table: 'moved', column }]
    : [`alter table ${table} rename column ${column} to title`, { table, column: 'title' }];
}

/** Whether the rename has to wait for the end of the older release. */
function mustWait({ features }: OrdinarySchema): boolean {
  return features.has('fts5 external content');
}

/** Opens a release in a node's process or through a socket, which have different ways to run a statement. */
function release(
  cluster: SeededCluster,
  name: string,
  texts: readonly string[],
  isInNode: boolean,
): Database {
  const entries = texts.map((sql, i) => sqlMigration(`000${i + 1}`, sql, { kind: 'expand' }));
  const schema = { migrations: defineMigrations({ entries }), release: `${texts.length}` };
  return isInNode
    ? cluster.reader.database(name, { schema })
    : connect({ ...cluster.access, database: name, schema });
}

async function play(
  turn: Turn,
  on: Database,
  oracle: Oracle,
  isUndeclared: boolean,
): Promise<void> {
  const { release: as, statements, end } = turn;
  const transaction = end === undefined ? undefined : await on.transaction('write');
  if (end !== undefined) await oracle.answers(() => 'begin');
  for (const [i, sql] of statements.entries()) {
    const text = sql(oracle.spellings[as]);
    const expected = await oracle.answers(sql);
    const inBatch = async (): Promise<Answer> => (await (transaction ?? on).batch([text]))[0];
    const alone = (): Promise<Answer> => (transaction ?? on).execute(text);
    const found = await outcome((text.length + i) % 4 === 0 ? inBatch : alone);
    // The errors of a caller that declares nothing have the stored names.
    const isStored = isUndeclared && typeof expected.old === 'string';
    expect(found, text).toEqual(expected[isStored ? 'new' : as]);
    count('statements');
  }
  if (end === undefined) return;
  await oracle.answers(() => end);
  await transaction?.[end]();
}

/** A caller that declares nothing gets the only answer that plain SQLite has for a statement, or an error. */
async function playColliding(sql: string, on: Database, oracle: Oracle): Promise<void> {
  await oracle.answers(() => 'begin');
  const plain = await oracle.answers(() => sql);
  await oracle.answers(() => 'rollback');
  const expected = onlyAnswer(plain.old, plain.new);
  const transaction = sql.startsWith('select') ? undefined : await on.transaction('write');
  const found = await outcome(() => (transaction ?? on).execute(sql));
  await transaction?.rollback();
  if (typeof found !== 'string') expect(found, sql).toEqual(expected);
  else if (expected !== undefined) expect(found, sql).toMatch(/rename/);
  const refused = expected === undefined ? 'invalid or ambiguous' : 'refused';
  count(`colliding names: ${typeof found === 'string' ? refused : 'exact'}`);
}

interface Generated {
  /** The name of the database. */
  readonly name: string;
  readonly schema: OrdinarySchema;
  readonly rename: string;
  readonly renamed: Spelling;
  readonly colliding: ReturnType<typeof collidingNames>;
}

function generate(seed: number): Generated {
  const ordinary = ordinarySchema(seed);
  const [rename, renamed] = renameOf(seed, ordinary.original);
  const colliding = collidingNames(seed, ordinary.original, renamed);
  const large = `update ${ordinary.original.table} set note = ${LARGE_TEXT} where id = 2;`;
  const schema = { ...ordinary, sql: ordinary.sql + large + colliding.sql };
  return { name: `renames-${seed}`, schema, rename, renamed, colliding };
}

async function deployFirstRelease(cluster: SeededCluster, seed: number): Promise<void> {
  const { name, schema } = generate(seed);
  const first = release(cluster, name, [schema.sql], false);
  await first.schema?.ready();
  await cluster.captureChanges(first, [nameIn(schema.original.table)]);
  await first.close();
}

async function compareReleases(cluster: SeededCluster, seed: number): Promise<void> {
  const { name, schema, rename, renamed, colliding } = generate(seed);
  const what = renamed.table === 'moved' ? 'table' : 'column';
  const old = release(cluster, name, [schema.sql], seed % 2 === 0);
  await old.schema?.ready();
  for (const sql of schema.dump) await old.execute(sql(schema.original));
  const fresh = release(cluster, name, [schema.sql, rename], seed % 2 === 1);
  if (mustWait(schema)) {
    for await (const event of fresh.schema?.watch() ?? []) {
      if (event.kind === 'blocked' && /cannot keep using the old names/.test(event.error.message))
        break;
      expect(event.kind).not.toBe('committed');
    }
    await old.close();
    await fresh.schema?.ready();
    await fresh.close();
    count(`${what}: applied after the older release`);
    return;
  }
  await fresh.schema?.ready();
  const undeclared = connect({ ...cluster.access, database: name });
  const oracle = new Oracle(schema, rename, renamed);
  for (const sql of colliding.statements) await playColliding(sql, undeclared, oracle);
  for (const [i, turn] of schema.turns.entries()) {
    const on = i % 5 === 4 ? undeclared : turn.release === 'old' ? old : fresh;
    await play(turn, on, oracle, on === undeclared);
  }
  for (const sql of [...schema.dump, () => 'pragma integrity_check']) {
    const expected = await oracle.answers(sql);
    expect(await outcome(() => old.execute(sql(schema.original)))).toEqual(expected.old);
    expect(await outcome(() => fresh.execute(sql(renamed)))).toEqual(expected.new);
  }
  const [inNode, as] = seed % 2 === 0 ? [old, 'old' as const] : [fresh, 'new' as const];
  const everything: SpelledSql = ({ table }) => `select * from ${table} order by id`;
  const text = everything(oracle.spellings[as]);
  expect(await outcome(() => inNode.execute(text))).toEqual((await oracle.answers(everything))[as]);
  const plain = { rows: 'plain' } as const;
  expect(inNode.local?.all(text, [], plain)).toEqual(await inNode.query(text, [], plain));
  oracle.close();
  for (const database of [old, fresh, undeclared]) await database.close();
  count(`${what}: applied at once, exact`);
}

describe.each(seedGroups(SEEDS))('on the cluster of seed %i', (clusterSeed, seeds) => {
  const cluster = new SeededCluster(clusterSeed);

  beforeAll(() =>
    cluster.prepare(() => Promise.all(seeds.map((seed) => deployFirstRelease(cluster, seed)))),
  );

  test.concurrent.each(seeds)(
    'each release sees the schema that it was written for (M24): seed %i',
    (seed) => compareReleases(cluster, seed),
  );
});
