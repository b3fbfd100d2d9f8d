import {
  digestOf,
  EMPTY_CHAIN,
  type ManifestEntry,
} from '../../../src/common/migration-rules/index.ts';
import { Violation } from '../invariants/violation.ts';
import { type Applied, misfit } from './schema-fit.ts';
import type { SchemaView, ViewMember, ViewMigration } from './schema-view.ts';

/** What the views do not show. */
export interface StepContext {
  /** Returns the migrations that the code of a release knows; undefined = its sessions declare nothing. */
  knows(release: string): readonly ManifestEntry[] | undefined;
  /** Returns the canonical schema after these migrations, in this order; undefined = unknown. */
  expectedSchema(names: readonly string[]): string | undefined;
  /** Whether migrations wait for a participant, as far as the tables do not say that. */
  present(member: ViewMember): boolean;
  /** Name of the only backfill that is written by hand. */
  readonly backfill: string;
  /** Tables whose rows a migration may remove. */
  readonly mayLoseRows: ReadonlySet<string>;
  /** The migrations without a stated kind that older code does not survive. */
  readonly judgedBreaking?: ReadonlySet<string>;
  /** Tables that a migration renames: old name, new name. */
  readonly renamedTables?: ReadonlyMap<string, string>;
}

/** Number of failed attempts after which a migration is not tried again automatically. */
const ATTEMPTS_MAX = 3;

/** Checks that an entry of the log obeys the rules of migrations. Throws Violation. */
export function checkStep(before: SchemaView, after: SchemaView, context: StepContext): void {
  const added = onceInOrder(before, after);
  oneTruth(after);
  monotone(before, after);
  if (added !== undefined) barrier(before, added, context);
  atomic(before, after, added, context);
  noSilentLoss(before, after, added, context);
  backfill(before, after, added, context);
  writersFit(before, after, context);
  keepsWrites(before, after, context);
  if (added?.kind === 'expand' && context.judgedBreaking?.has(added.name)) {
    broken('MI15', after, `${added.name} is applied as if older code survived it`);
  }
  for (const { name, attempts } of after.jobs) {
    if (attempts <= ATTEMPTS_MAX) continue;
    broken('ML4', after, `${attempts} attempts of ${name} are noted`);
  }
}

/** Returns the numbered migrations by ordinal. */
export function appliedOf({ history }: SchemaView): Applied {
  return new Map(
    history.filter(({ kind }) => kind !== 'contract').map((row) => [row.version, row]),
  );
}

/** MI2: the history only grows, by one migration in an entry, and the version grows only with it. */
function onceInOrder(before: SchemaView, after: SchemaView): ViewMigration | undefined {
  for (const [i, old] of before.history.entries()) {
    const now = after.history[i];
    if (now?.name === old.name && now.checksum === old.checksum && now.version === old.version) {
      continue;
    }
    broken('MI2', after, `${old.name} in the history became ${now?.name ?? 'nothing'}`);
  }
  const added = after.history.slice(before.history.length);
  if (added.length > 1) {
    broken('MI2', after, `${added.map(({ name }) => name).join(', ')} in one entry`);
  }
  const [row] = added;
  const from = before.state?.version ?? 0;
  const to = after.state?.version ?? 0;
  const grows = row !== undefined && row.kind !== 'contract';
  if (to !== from + Number(grows)) {
    broken('MI2', after, `version ${from} becomes ${to} with ${row?.name ?? 'nothing'} applied`);
  }
  if (grows && row.version !== to) broken('MI2', after, `${row.name} has number ${row.version}`);
  if (row !== undefined && before.history.some(({ name }) => name === row.name)) {
    broken('MI2', after, `${row.name} is applied twice`);
  }
  const contracts = after.history.filter(({ kind }) => kind === 'contract');
  const known = Object.entries(after.state?.contracts ?? {});
  const same = contracts.every(({ name, checksum }) => after.state?.contracts[name] === checksum);
  if (!same || known.length !== contracts.length) {
    broken('MI2', after, `contracts ${known.map(([name]) => name).join()} are not the history's`);
  }
  return row;
}

/** MI3: chain and fingerprint agree with what was applied and what exists. */
function oneTruth(after: SchemaView): void {
  const { state, history, fingerprint } = after;
  if (state === undefined) return;
  let chain = EMPTY_CHAIN;
  for (const { kind, name, checksum } of history) {
    if (kind !== 'contract') chain = digestOf(`${chain}\n${name}\n${checksum}`);
  }
  if (state.chain !== chain) broken('MI3', after, `the chain is not that of the history`);
  if (history.length > 0 && state.fingerprint !== fingerprint) {
    broken('MI3', after, 'the fingerprint is not that of the schema');
  }
}

/** MI5: the generation grows with every change of the state, and the floor never falls. */
function monotone(before: SchemaView, after: SchemaView): void {
  const [old, now] = [before.state, after.state];
  if (old === undefined) return;
  if (now === undefined) throw new Violation('MI5', `entry ${after.index}: the state is gone`);
  if (now.floor < old.floor) broken('MI5', after, `floor ${old.floor} falls to ${now.floor}`);
  const { generation: was, ...earlier } = old;
  const { generation: is, ...later } = now;
  const changed = JSON.stringify(earlier) !== JSON.stringify(later);
  if (is < was || (changed && is === was)) {
    broken('MI5', after, `generation ${was} becomes ${is} with another state`);
  }
}

/** MI4: every participant that counted when the migration was committed knows it. */
function barrier(before: SchemaView, added: ViewMigration, context: StepContext): void {
  if (added.kind !== 'contract' && added.kind !== 'breaking') return;
  for (const member of before.members) {
    if (member.state !== 'active' || !context.present(member)) continue;
    const entries = before.manifests.get(member.manifest) ?? [];
    const known = entries.find(({ name }) => name === added.name);
    if (known?.checksum === added.checksum) continue;
    broken('MI4', before, `${added.name} is applied over ${member.id} (${member.release})`);
  }
}

/** MI6: the schema changes only with a migration, and is exactly what the migrations in the history create. */
function atomic(
  before: SchemaView,
  after: SchemaView,
  added: ViewMigration | undefined,
  context: StepContext,
): void {
  if (after.history.length === 0) return;
  if (added === undefined && before.schema !== after.schema) {
    broken('MI6', after, 'the schema changes without a migration');
  }
  if (added === undefined) return;
  const expected = context.expectedSchema(after.history.map(({ name }) => name));
  if (expected !== undefined && expected !== after.schema) {
    broken('MI6', after, `after ${added.name} the schema is not what its statements make`);
  }
}

/** MI7: a migration removes no rows, and leaves no reference that points nowhere. */
function noSilentLoss(
  before: SchemaView,
  after: SchemaView,
  added: ViewMigration | undefined,
  { mayLoseRows, renamedTables }: StepContext,
): void {
  if (after.danglingReferences > before.danglingReferences) {
    broken('MI7', after, `${after.danglingReferences} references point nowhere`);
  }
  if (added === undefined) return;
  for (const [table, count] of before.counts) {
    const now = after.counts.get(table) ?? after.counts.get(renamedTables?.get(table) ?? table);
    if (now === count || mayLoseRows.has(table)) continue;
    broken('MI7', after, `${added.name} leaves ${now} of ${count} rows of ${table}`);
  }
}

/** MI11: a batch and its cursor change together, and the backfill ends when nothing is left. */
function backfill(
  before: SchemaView,
  after: SchemaView,
  added: ViewMigration | undefined,
  context: StepContext,
): void {
  const position = ({ jobs }: SchemaView): number => {
    const at = jobs.find(({ name }) => name === context.backfill)?.after ?? null;
    return at === null ? Number.NEGATIVE_INFINITY : Number(at);
  };
  const [from, to] = [position(before), position(after)];
  const moved = to > from;
  // The last batch of a pass leaves no cursor. Keys that were added since the beginning of the pass do not belong to
  // it.
  const isOver = added?.name === context.backfill || to < from;
  for (const [id, touched] of before.touched) {
    const times = (after.touched.get(id) ?? touched) - touched;
    const due = moved && id > from && id <= to ? 1 : 0;
    if (times === due || (isOver && id > from && times <= 1)) continue;
    broken('MI11', after, `key ${id} is gone over ${times} times as the cursor goes to ${to}`);
  }
  if (to < from && added === undefined && before.unfilled === 0) {
    broken('MI11', after, `the cursor goes back from ${from} to ${to}`);
  }
  if (added?.name === context.backfill && after.unfilled > 0) {
    broken('MI11', after, `${added.name} is applied with ${after.unfilled} rows left`);
  }
}

/** MI1: every writer was permitted by the state that was in force when its transaction began. */
function writersFit(before: SchemaView, after: SchemaView, context: StepContext): void {
  const applied = appliedOf(before);
  for (const release of after.trail.slice(before.trail.length)) {
    const entries = context.knows(release);
    const why =
      entries === undefined
        ? undeclared(before.undeclared)
        : misfit(entries, before.state, applied);
    if (why !== undefined) broken('MI1', after, `${release} has written although ${why}`);
  }
}

/** MI14: each writer that declares migrations adds 25 cents, and both columns of a change show every such write. */
function keepsWrites(before: SchemaView, after: SchemaView, context: StepContext): void {
  const [was = 0] = before.totals.values();
  const writers = after.trail
    .slice(before.trail.length)
    .filter((release) => context.knows(release));
  const expected = was + 25 * writers.length;
  for (const [column, total] of after.totals) {
    if (total !== expected)
      broken('MI14', after, `${column} adds up to ${total} cents instead of ${expected}`);
  }
}

function undeclared(policy: string): string | undefined {
  return policy === 'allow' ? undefined : `the policy for undeclared sessions is ${policy}`;
}

function broken(invariant: string, { index }: SchemaView, detail: string): void {
  throw new Violation(invariant, `entry ${index}: ${detail}`);
}
