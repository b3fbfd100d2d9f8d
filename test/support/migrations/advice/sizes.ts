import { isDeepStrictEqual } from 'node:util';
import { expect } from 'vitest';
import type { World } from '../../../../proof/sim/world/world.ts';
import { must } from '../../../../src/common/base/index.ts';
import { splitStatements } from '../../../../src/common/sql/index.ts';
import {
  batchMigration,
  defineMigrations,
  type LintFinding,
  planMigrations,
  type Step,
  type StepOptions,
} from '../../../../src/migrations/index.ts';
import { dryRunFindings } from '../../../../src/migrations/inspect/dry-run-findings.ts';
import { ordinaryMigration, type TangledRelease } from '../ordinary-migrations.ts';
import { count, Deployments, file, inPlain, rowsOf } from './deployments.ts';

/* Follows the remedies of the findings about size, S1 to S4, with a table that exceeds one of the limits. */

export interface Scale {
  readonly transactionBytes?: number;
  readonly stallMs?: number;
  /** For how many pages each written one counts. The warnings begin at 16 MiB, which is too much for the simulator. */
  readonly pageWeight?: number;
}

export const SCALES: readonly Scale[] = [
  { transactionBytes: 192 * 1024 },
  { stallMs: 8 },
  { pageWeight: 100 },
];

const ROW_BYTES = 2_000;
const BATCHES = 8;
const BATCH_ROWS = 15;

/** Returns the statements that fill the table, each small enough for one transaction. */
function fills({ table }: TangledRelease): string[] {
  return Array.from({ length: BATCHES }, (_, batch) => {
    const first = 100 + batch * BATCH_ROWS;
    return `with recursive n(i) as (select ${first} union all select i + 1 from n limit ${BATCH_ROWS})
      insert into ${table} select i, '"' || i || printf('%.${ROW_BYTES}c', 'x') || '"', 'k' || i, 1 + i % 3, 1 from n`;
  });
}

/** Turns each statement that writes the table's rows, or copies them, into a backfill. An index, a dropped column or a rename gets its own file. */
function inBatches(
  { sql, table, rename }: TangledRelease,
  options: StepOptions,
  rows: number,
): Step[] {
  const steps: Step[] = [];
  const name = (): string => `${steps.length + 2}_part`;
  let waiting: string[] = [];
  const endFile = (): void => {
    if (waiting.length > 0) steps.push(file(name(), waiting.join(';\n'), options));
    waiting = [];
  };
  for (const statement of splitStatements(sql).map((each) => each.trim().replace(/;$/, ''))) {
    const copies = /^insert into .* select (?!count)/.test(statement);
    if (copies ? statement.includes(`from ${table}`) : /^(?:update|delete) /.test(statement)) {
      endFile();
      const run = `${statement} ${statement.includes(' where ') ? 'and' : 'where'} id > :after and id <= :upto`;
      const batch = { table: table.replace(/^"(.*)"$/, '$1').replaceAll('""', '"'), key: 'id' };
      steps.push(batchMigration(name(), { ...options, ...batch, rows, run }));
      continue;
    }
    const isAlone =
      statement === rename || /^create (?:unique )?index | drop column /.test(statement);
    if (isAlone) endFile();
    waiting.push(statement);
    if (isAlone) endFile();
  }
  endFile();
  return steps;
}

/** Returns the findings about size; undefined if a migration fails. */
async function sizeFindings(
  app: Deployments,
  { pageWeight = 1 }: Scale,
  entries: readonly Step[],
): Promise<LintFinding[] | undefined> {
  const list = defineMigrations({ entries });
  const [plan] = await planMigrations(app.tool, [list], { dryRun: true });
  const report = must(plan.rehearsal);
  if (report.migrations.some(({ outcome }) => outcome !== 'applied')) return undefined;
  // No simulated time passes while SQL runs, so a migration counts as taking as long as its replication.
  const migrations = report.migrations.map((each) => ({
    ...each,
    ms: each.stallMs,
    entryPages: each.entryPages * pageWeight,
  }));
  return dryRunFindings(list, { ...report, migrations }).filter(({ code }) => code.startsWith('S'));
}

/** Begins with batches that take the whole table, and makes them smaller for as long as the findings say so. */
async function inSmallBatches(
  app: Deployments,
  scale: Scale,
  entriesWith: (rows: number) => Step[],
): Promise<Step[]> {
  for (const rows of [BATCHES * BATCH_ROWS, BATCH_ROWS, 4]) {
    const entries = entriesWith(rows);
    const left = must(await sizeFindings(app, scale, entries));
    const isBatch = ({ migration }: LintFinding): boolean =>
      entries.some(({ name, step }) => name === migration && step === 'batch');
    // An index or a dropped column cannot be batched. Within the limits, it is only a reason to wait for little traffic.
    const unanswered = left.filter((each) => each.level === 'error' && !isBatch(each));
    expect(unanswered, 'after the work is done in batches').toEqual([]);
    if (!left.some(isBatch)) return entries;
    for (const { fix } of left.filter(isBatch)) expect(fix).toMatch(/fewer `rows`/);
    count('fewer rows');
  }
  throw new Error('even the smallest batches get a finding');
}

export async function followSize(world: World, seed: number, scale: Scale): Promise<void> {
  const generated = ordinaryMigration(seed);
  const release = generated.tangled(['some rows', 'delete', 'mentioned column']);
  const options = { stallMs: scale.stallMs };
  const first = file('1_first', generated.first);
  const filled = [first.sql, ...fills(release)];
  const expected = inPlain([...filled, release.sql], rowsOf);
  if (expected === undefined) return;
  const app = new Deployments(world, 'large');
  await app.run([first]);
  for (const sql of fills(release)) await app.tool.execute(sql);
  const findings = await sizeFindings(app, scale, [first, file('2_next', release.sql, options)]);
  if (findings === undefined || findings.length === 0) return;
  for (const { code, text, fix } of findings) {
    expect(fix, 'an unknown remedy').toMatch(/in batches/);
    count(code);
    if (!fix.includes("raise the migration's stallMs")) continue;
    const stallMs = Number(/block writers for (\d+) ms/.exec(text)?.[1]);
    const left = await sizeFindings(app, scale, [first, file('2_next', release.sql, { stallMs })]);
    expect(left, `after "${fix}"`).toEqual([]);
  }
  const entries = await inSmallBatches(app, scale, (rows) => [
    first,
    ...inBatches(release, options, rows),
  ]);
  const firstBatch = entries.findIndex(({ step }) => step === 'batch');
  const isWritten = seed % 2 === 0 && firstBatch > 0;
  const write = `update ${release.table} set qty = 1 where id = 100`;
  if (isWritten) {
    await app.run(entries.slice(0, firstBatch + 1));
    await app.tool.execute(write);
  }
  expect(await app.run(entries)).toBeUndefined();
  const rows = await app.rows();
  if (!isWritten) expect(rows).toEqual(expected);
  else if (!isDeepStrictEqual(rows, inPlain([...filled, write, release.sql], rowsOf))) {
    for (const { fix } of findings)
      expect(fix, 'a write is lost').toMatch(/miss what running instances write/);
    count('accept missed writes');
  }
}
