import { type AnyDatabase, type CallOptions, schemaAccess } from '../../client/index.ts';
import type { QuorateError } from '../../common/base/index.ts';
import {
  ACCEPTED_ORDER,
  digestOf,
  type Footprint,
  inLine,
  isInternalName,
  type MigrationDryRun,
  namesOf,
  type Swap,
} from '../../common/migration-rules/index.ts';
import type { Migrations } from '../define.ts';
import { historyOf } from '../recorded.ts';
import { isOrderOfIndexes } from '../stored/inspect/drizzle-index-order.ts';
import { dryRunRequest, requestDryRun } from './dry-run-request.ts';
import { knownEntries } from './goal.ts';
import { type BothOrders, type Doubt, orderRefusal } from './order-refusal.ts';

const ACCEPTED = 'select value from __quorate_schema_control where ns = ?1 and key glob ?2';
const OBJECTS = `select type, name, lower(tbl_name) as owner, sql from sqlite_schema where type <> 'index'`;

export interface OrderVerdict {
  /** Why the list may not follow the database's order; undefined = it may. */
  readonly refusal?: QuorateError;
  /** The overtaken migration that the refusal is about. */
  readonly migration?: string;
  /** The value of an `accept-order` that spares later starts the proof; undefined if none was needed. */
  readonly proof?: string;
}

interface SchemaRow {
  readonly type: string;
  readonly name: string;
  readonly owner: string;
  readonly sql: string;
}

/**
 * Decides whether the list `before` may become `recorded`, which has the order of the database's history. Each pair that
 * this swaps must touch different tables, and both orders must give the same schema, unless an operator has accepted the
 * pair. Writes nothing. Throws QuorateError.
 */
export async function judgeOrder(
  database: AnyDatabase,
  before: Migrations,
  recorded: Migrations,
  call: CallOptions,
): Promise<OrderVerdict> {
  const { namespace } = recorded;
  const known = new Set(before.swaps.map((swap) => swap.join('\n')));
  const swaps = recorded.swaps.filter((swap) => !known.has(swap.join('\n')));
  if (swaps.length === 0) return {};
  const rows = await database.query(ACCEPTED, [namespace, `${ACCEPTED_ORDER}*`], call);
  const accepted = rows.map(({ value }) => new Set(String(value).split('\n')));
  const applied = new Set((await historyOf(database, namespace, 0, call)).map(({ name }) => name));
  const open = swaps.filter((swap) => {
    if (applied.has(swap[0]) && isOrderOfIndexes(recorded, swap)) return false;
    return !accepted.some(
      (lines) =>
        swap.every((name) => lines.has(name) || lines.has(recorded.declaredName(name))) ||
        lines.has(acceptanceOf(recorded, [swap])),
    );
  });
  if (open.length === 0) return {};
  const runs = await bothOrders(database, recorded, open, call);
  const objects = await database.query<SchemaRow>(OBJECTS, [], call);
  const doubt = whyOrderMatters(recorded, open, runs, objects);
  if (doubt === undefined) return { proof: acceptanceOf(recorded, open) };
  return { refusal: orderRefusal(recorded, applied, open, doubt, runs), migration: doubt.swap[0] };
}

/**
 * Returns the value of an `accept-order` for these pairs. An operator accepts names, but this value holds only for the
 * SQL that the list has now.
 */
export function acceptanceOf({ program }: Migrations, swaps: readonly Swap[]): string {
  const lineOf = (swap: Swap): string =>
    digestOf(swap.map((name) => `${name} ${program.entry(name)?.checksum}`).join('\n'));
  return swaps.map(lineOf).join('\n');
}

/** Runs the list on an empty database, as it is declared and in the database's order. */
async function bothOrders(
  database: AnyDatabase,
  recorded: Migrations,
  swaps: readonly Swap[],
  call: CallOptions,
): Promise<BothOrders> {
  const { program } = recorded;
  const positions = swaps.flat().map((name) => (program.ordinal(name) ?? 0) - program.base);
  const line = program.line.map(({ name }) => name);
  const listed = recorded.beginningWith(
    line.slice(0, positions.reduce((a, b) => Math.min(a, b)) - 1),
  );
  return [
    await runFromScratch(database, listed, swaps, call),
    await runFromScratch(database, recorded, swaps, call),
  ];
}

/** Returns undefined if the dry runs prove the swaps harmless. */
function whyOrderMatters(
  recorded: Migrations,
  swaps: readonly Swap[],
  runs: BothOrders,
  objects: readonly SchemaRow[],
): Doubt | undefined {
  const { program } = recorded;
  for (const swap of swaps) {
    const code = swap.find((name) => recorded.step(name)?.step === 'code');
    if (code !== undefined) return { swap, why: `${code} is a function, which cannot be examined` };
  }
  const [swap] = swaps;
  const footprintOf = (name: string): Footprint[] =>
    runs.flat().flatMap((each) => (each.name === name ? (each.footprint ?? []) : []));
  for (const each of swaps) {
    const [one, other] = each.map((name) => touchedBy(footprintOf(name), objects));
    const table = clash(one, other) ?? clash(other, one);
    if (table !== undefined)
      return { swap: each, why: `both may touch ${table === '*' ? 'any table' : table}` };
  }
  for (const run of runs) {
    const failed = run.find(({ outcome }) => outcome === 'failed');
    if (failed)
      return { swap, why: `one of the orders fails on an empty database: ${failed.message}` };
    if (!swaps.flat().every((name) => run.some((each) => each.name === name && each.footprint))) {
      const why =
        program.base > 0 && program.snapshot === undefined
          ? 'the orders cannot be compared without a snapshot of the squashed migrations'
          : 'one of the orders cannot be tried to its end on an empty database';
      return { swap, why };
    }
  }
  const [one, other] = runs.map((run) => run.findLast(({ footprint }) => footprint)?.fingerprint);
  return one === other ? undefined : { swap, why: 'the two orders give different schemas' };
}

/** Runs a list as far as the swaps reach. A function counts as changing nothing. */
async function runFromScratch(
  database: AnyDatabase,
  list: Migrations,
  swaps: readonly Swap[],
  call: CallOptions,
): Promise<readonly MigrationDryRun[]> {
  const swapped = new Set(swaps.flat());
  const entries = knownEntries(list);
  const end = entries.findLastIndex(({ name }) => swapped.has(name));
  const wanted = entries.filter((entry, i) => i <= end || !inLine(entry));
  const only = new Set(wanted.map(({ name }) => name));
  const options = { fromScratch: true, passesFunctions: true, only };
  const request = dryRunRequest(list.applyingOnly(only), 'without rows', options);
  const report = await requestDryRun(schemaAccess(database), request, {
    ...call,
    readFrom: 'leader',
  });
  return report.migrations;
}

interface Touched {
  readonly changed: ReadonlySet<string>;
  readonly used: ReadonlySet<string>;
}

/** Joins the footprints of a migration. The database may have triggers that no migration makes, as from repeatable SQL. */
function touchedBy(footprints: readonly Footprint[], objects: readonly SchemaRow[]): Touched {
  const tables = new Set(objects.map(({ owner }) => owner));
  const written = new Set(footprints.flatMap(({ writes }) => writes));
  // The iteration also visits the tables that it adds.
  for (const table of written) {
    for (const { type, name, owner, sql } of objects) {
      if (owner !== table || type === 'table' || isInternalName(name)) continue;
      for (const word of namesOf(sql)) if (tables.has(word)) written.add(word);
    }
  }
  const changed = new Set([...written, ...footprints.flatMap(({ defines }) => defines)]);
  return { changed, used: new Set([...changed, ...footprints.flatMap(({ reads }) => reads)]) };
}

/** Returns a table that one migration changes and the other uses. */
function clash({ changed }: Touched, { used }: Touched): string | undefined {
  return [...changed].find((table) => table === '*' || used.has(table));
}
