import sqliteAsItIs, { type Database as Plain } from '@sqlite.org/sqlite-wasm';
import { expect, test } from 'vitest';
import { testEngine } from '../../test/support/engine-pair.ts';
import {
  type OrdinaryMigration,
  ordinaryMigration,
} from '../../test/support/migrations/ordinary-migrations.ts';
import { TwoReleases } from '../../test/support/migrations/two-releases.ts';
import { QuorateError } from '../common/base/index.ts';
import { quoteIdentifier } from '../common/sql/index.ts';

/** `JUDGED_MIGRATIONS=1000` runs the full search. */
const RELEASES = Number(process.env.JUDGED_MIGRATIONS ?? 60);
const FIRST_SEED = Number(process.env.JUDGED_FIRST_SEED ?? 1);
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
    if (process.env.JUDGED_MIGRATIONS !== undefined) console.log(counts);
    expect(faults.join('\n')).toBe('');
    expect(counts.served).toBeGreaterThan(RELEASES / 5);
    expect(counts.paused).toBeGreaterThan(RELEASES / 5);
    expect(counts.fenced).toBeGreaterThan(0);
    expect(counts.fenced).toBeLessThan(counts.statements / 10);
  },
  60_000 + RELEASES * 1000,
);
