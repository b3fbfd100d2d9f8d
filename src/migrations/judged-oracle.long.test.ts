import sqliteAsItIs, { type Database as Plain } from '@sqlite.org/sqlite-wasm';
import { expect, test } from 'vitest';
import type { World } from '../../proof/sim/world/world.ts';
import { testEngine } from '../../test/support/engine-pair.ts';
import { Copy, seededStory, undeclared, until } from '../../test/support/migrations/copies.ts';
import {
  type OrdinaryMigration,
  ordinaryMigration,
} from '../../test/support/migrations/ordinary-migrations.ts';
import { TwoReleases } from '../../test/support/migrations/two-releases.ts';
import { FIRST_SEED, IS_SEARCH, runsOr } from '../../test/support/seeds.ts';
import { ignoreFailure, QuorateError } from '../common/base/index.ts';
import { schemaScript } from '../common/migration-rules/index.ts';
import { quoteIdentifier } from '../common/sql/index.ts';
import { defineMigrations, operate, type SqlStep, sqlMigration } from './index.ts';

/** `QUORATE_RUNS=1000` runs the full search. */
const RELEASES = runsOr(60);
const ON_A_CLUSTER = runsOr(12);
const STATEMENTS = 40;
const TABLES = `select name from sqlite_schema where type = 'table' and name not glob '__quorate_*' and name not glob 'sqlite_*' order by 1`;

const engine = testEngine();
const library = await sqliteAsItIs();
library.config.warn = () => undefined;
const counts = { served: 0, paused: 0, statements: 0, fenced: 0 };

function attempt<T>(run: () => T): T | undefined {
  try {
    return run();
  } catch {
    return undefined;
  }
}

/** Returns for each table a query of all its values. */
function contentQueries(plain: Plain): string[] {
  return plain.selectValues(TABLES).map((table) => {
    const names = plain.selectValues('select name from pragma_table_xinfo(?)', [table]);
    const values = names.map((name) => `quote(${quoteIdentifier(String(name))})`);
    return `select ${values.join(" || ', ' || ")} as line from ${quoteIdentifier(String(table))} order by 1`;
  });
}

/** Sends a statement of the older release to Quorate, and to plain SQLite with that release's own schema. */
function compare(releases: TwoReleases, plain: Plain, statement: string): void {
  const answer = releases.send(statement);
  counts.statements++;
  if (answer instanceof QuorateError) {
    expect(answer.code, `${statement}: ${answer.message}`).toMatch(
      /^SQLITE_CONSTRAINT|^SCHEMA_FENCED/,
    );
    if (answer.code === 'SCHEMA_FENCED') counts.fenced++;
    return;
  }
  const expected = attempt(() => plain.selectObjects(statement));
  expect(expected, `accepted what its own schema rejects: ${statement}`).toBeDefined();
  const names = Object.keys(expected?.[0] ?? {});
  const read = (row: Record<string, unknown>): string[] => names.map((name) => String(row[name]));
  expect(answer.map(read), `read something else: ${statement}`).toEqual(expected?.map(read));
}

/** Deploys a release, and compares the older one with plain SQLite. Returns whether both releases can serve. */
function deploy(
  { first, files, isRollback, reported, draw }: OrdinaryMigration,
  statements: number,
): boolean {
  const plain = new library.oo1.DB(':memory:', 'c').exec(`pragma foreign_keys = on; ${first}`);
  const releases = new TwoReleases(engine, first);
  const migrate = (count: number): Plain =>
    plain.exec(`pragma foreign_keys = off; ${files.slice(0, count).join(';')}`);
  try {
    for (const statement of reported) compare(releases, plain, statement);
    if (isRollback) releases.stop();
    const { applied, hasFailed } = releases.deploy(files);
    if (hasFailed) {
      const violations = attempt(() =>
        migrate(applied + 1).selectArrays('pragma foreign_key_check'),
      );
      expect(violations, 'failed, but works in plain SQLite').not.toEqual([]);
    }
    if (hasFailed || applied === 0 || (isRollback && !releases.start())) return false;
    for (let i = 0; i < statements; i++) compare(releases, plain, draw());
    for (const query of contentQueries(plain)) {
      expect(releases.send(query), 'stored something else').toEqual(plain.selectObjects(query));
    }
    // The newer release finds what it would if its migrations had run last.
    for (const query of contentQueries(migrate(applied))) {
      expect(releases.newer.rows(query), 'missed a write').toEqual(plain.selectArrays(query));
    }
    return applied === files.length;
  } finally {
    plain.close();
    releases.close();
  }
}

function check(release: OrdinaryMigration): void {
  const serves = deploy(release, STATEMENTS);
  counts[serves ? 'served' : 'paused']++;
  if (release.files.length === 1) return;
  // Each file is committed by itself, so a statement may have to wait for a column that the next file drops again.
  if (!serves && release.files[1].endsWith('drop column added') && !release.isRollback) return;
  const joined = { ...release, files: [release.files.join(';\n')] };
  expect(deploy(joined, 0), 'the verdict depends on the split into files').toBe(serves);
}

test(
  'beside newer migrations, the older release does what it would on its own schema, or gets an error (MI15)',
  () => {
    const faults: string[] = [];
    for (let seed = FIRST_SEED; seed < FIRST_SEED + RELEASES; seed++) {
      const release = ordinaryMigration(seed);
      try {
        check(release);
      } catch (error) {
        faults.push(`seed ${seed}: ${error}, beside ${JSON.stringify(release.files)}`);
      }
    }
    if (IS_SEARCH) console.log(counts);
    expect(faults.join('\n')).toBe('');
    expect(counts.served).toBeGreaterThan(RELEASES / 5);
    expect(counts.paused).toBeGreaterThan(RELEASES / 5);
    expect(counts.fenced).toBeGreaterThan(0);
    expect(counts.fenced).toBeLessThan(counts.statements / 10);
  },
  60_000 + RELEASES * 1000,
);

const SCHEMA = `select name, sql from sqlite_schema where name not glob '__quorate_*' and name not glob 'sqlite_*' order by 1`;

function file(name: string, sql: string): SqlStep {
  return sqlMigration(name, sql, { kind: 'auto', mayLoseRows: true });
}

/**
 * Returns what plain SQLite makes of these files: the answer to each query. Undefined if one of the files fails. A query
 * has no answer if it fails, as it can on a generated column.
 */
function plainResult(files: readonly Pick<SqlStep, 'sql'>[]): Map<string, unknown> | undefined {
  const plain = new library.oo1.DB(':memory:', 'c');
  const result = attempt(() => {
    for (const { sql } of files) {
      plain.exec(
        `pragma foreign_keys = ${schemaScript(sql).foreignKeysOff ? 'off' : 'on'}; ${sql}`,
      );
      if (plain.selectArrays('pragma foreign_key_check').length > 0) return undefined;
    }
    return new Map(
      [SCHEMA, ...contentQueries(plain)].map((query) => [
        query,
        attempt(() => plain.selectObjects(query)),
      ]),
    );
  });
  plain.close();
  return result;
}

/** One database on a simulated cluster, on which releases start one after another. */
class Deployments {
  readonly #world: World;
  readonly #name: string;
  #starts = 0;

  constructor(world: World, name: string) {
    this.#world = world;
    this.#name = name;
  }

  start(entries: readonly SqlStep[]): Copy {
    const id = `${this.#name}-${this.#starts++}`;
    return new Copy(this.#world, id, defineMigrations({ entries }), {}, 'client', this.#name);
  }

  /** Lets a release start and stop. Returns its error; undefined = it has served. */
  run(entries: readonly SqlStep[]): Promise<QuorateError | undefined> {
    return this.finish(this.start(entries));
  }

  async finish(copy: Copy): Promise<QuorateError | undefined> {
    const error = await copy.schema.ready().catch((thrown: QuorateError) => thrown);
    await copy.schema.close();
    return error ?? undefined;
  }

  get tool() {
    return undeclared(this.#world, this.#name);
  }

  async expectAsAfter(files: readonly Pick<SqlStep, 'sql'>[]): Promise<void> {
    const expected = plainResult(files);
    expect(expected, 'works, but fails in plain SQLite').toBeDefined();
    const { tool } = this;
    for (const [query, rows] of expected ?? [])
      expect(await tool.query(query).catch(ignoreFailure), query).toEqual(rows);
  }
}

/** The older release writes once more after the dry run, if there is one beside it, and stops. */
async function deployRisky(world: World, release: OrdinaryMigration): Promise<string> {
  const first = file('0001_first', release.first);
  const files = [...release.files, release.risky].map((sql, i) => file(`000${i + 2}_next`, sql));
  const app = new Deployments(world, 'app');
  const old = app.start([first]);
  await old.schema.ready();
  if (release.isRollback) await old.schema.close();
  const next = app.start([first, ...files]);
  const written: { sql: string }[] = [];
  if (!release.isRollback) {
    const isSettled = ({ state, reason } = next.schema.readiness): boolean =>
      state !== 'not-ready' || /failed|would fail/.test(reason);
    await until(world, 'the dry run', isSettled);
    for (let i = 0; i < 5 && next.count('committed') === 0; i++) {
      const sql = release.draw();
      if (!sql.startsWith('select'))
        await old.database.execute(sql).then(() => written.push({ sql }), ignoreFailure);
    }
    await old.schema.close();
  }
  const error = await app.finish(next);
  if (error === undefined) {
    await app.expectAsAfter([first, ...written, ...files]);
    return 'applied';
  }
  // A dry run that has just failed is not repeated at once, so the last writes may have come too late.
  expect(
    plainResult([first, ...written, ...files]) && plainResult([first, ...files]),
    error.message,
  ).toBeUndefined();
  expect(await app.run([first]), 'the previous release is locked out').toBeUndefined();
  await app.expectAsAfter([first, ...written]);
  return 'failed';
}

/** The merged list has the feature first, and production has the hot-fix, under the feature's number. */
async function deployMerged(world: World, release: OrdinaryMigration): Promise<string> {
  const first = file('0001_first', release.first);
  const feature = release.files.map((sql, i) => file(`000${i + 2}_feature${i}`, sql));
  const hotFix = file('0002_fix', release.hotFix);
  const merged = [first, ...feature, file('0009_fix', release.hotFix)];
  const production = new Deployments(world, 'production');
  if (await production.run([first, hotFix])) return 'no hot-fix';
  const error = await production.run(merged);
  const names = error?.message.split('quorate migrate accept-order ').at(1)?.split(' ');
  if (names !== undefined) {
    const isUnrelated = release.hotFix.startsWith('create table fix (x)');
    expect(isUnrelated && plainResult(merged), error?.message).toBeFalsy();
    const decision = { namespace: 'app', value: names.join('\n'), by: 'operator', reason: '' };
    await operate(production.tool, { action: 'accept-order', ...decision });
  }
  const last = names === undefined ? error : await production.run(merged);
  if (last !== undefined) {
    expect(plainResult([first, hotFix, ...feature]), last.message).toBeUndefined();
    expect(await production.run([first, hotFix]), 'the hot-fix is locked out').toBeUndefined();
    return 'failed after the merge';
  }
  // Without an operator, the database must be as if it had applied the listed order.
  await production.expectAsAfter(names === undefined ? merged : [first, hotFix, ...feature]);
  expect(
    await production.run([...merged, file('0010_later', 'create table later (x)')]),
  ).toBeUndefined();
  return names === undefined ? 'proved' : 'accepted';
}

test(
  'a release with a failing file or from merged branches applies as in plain SQLite, or leaves the previous one able to serve (MI16)',
  async () => {
    const faults: string[] = [];
    const outcomes: Record<string, number> = {};
    for (let seed = FIRST_SEED; seed < FIRST_SEED + ON_A_CLUSTER; seed++) {
      const release = ordinaryMigration(seed);
      const deployBoth = async (world: World): Promise<void> => {
        for (const deployOne of [deployRisky, deployMerged]) {
          const outcome = await deployOne(world, release);
          outcomes[outcome] = (outcomes[outcome] ?? 0) + 1;
        }
      };
      await seededStory(seed, deployBoth, { nodes: 1, addresses: 1 }).catch((error) => {
        const files = JSON.stringify([release.files, release.risky, release.hotFix]);
        faults.push(`seed ${seed}: ${error}, with ${files}`);
      });
    }
    if (IS_SEARCH) console.log(outcomes);
    expect(faults.join('\n')).toBe('');
    for (const outcome of ['applied', 'failed', 'proved', 'accepted']) {
      expect(outcomes[outcome], outcome).toBeGreaterThan(ON_A_CLUSTER / 10);
    }
  },
  60_000 + ON_A_CLUSTER * 20_000,
);
