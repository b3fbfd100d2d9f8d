import {
  type Clock,
  LIMITS,
  limitNamed,
  PAGE_SIZE_BYTES,
  QuorateError,
} from '../../../common/base/index.ts';
import {
  type DryRunReport,
  type DryRunRequest,
  type MigrationDryRun,
  parseDryRun,
} from '../../../common/migration-rules/index.ts';
import { type Engine, InternalSql } from '../../engine/index.ts';
import {
  ForkStore,
  type Overflow,
  type PageSource,
  PageStore,
  SlotArena,
  SpilledPages,
} from '../../pages/index.ts';
import { isMeasuring } from './dry-run-measures.ts';
import type { Order } from './dry-run-order.ts';
import type { DryRunPlatform } from './dry-run-platform.ts';
import { BYTES_PER_MS, canReorder, differences } from './dry-run-results.ts';
import { type OrderResult, tryInOrder } from './ordered-dry-run.ts';
import { needsOtherNamespaces } from './other-namespaces.ts';
import { copySchema, withScratch } from './schema-copy.ts';

type Run = Generator<undefined, OrderResult>;

/**
 * Tries all pending migrations on a copy of a committed version, with the same code that runs them, and reports the
 * results. Yields between migrations and between batches, so that others may use the thread. Throws QuorateError: why
 * the instance may not register, REHEARSAL_TOO_LARGE, SNAPSHOT_TOO_OLD, and whatever ends the request.
 */
export function* dryRunSteps(
  platform: DryRunPlatform,
  source: Pick<PageSource, 'memory' | 'pinPublished' | 'release'>,
  request: DryRunRequest,
): Generator<undefined, DryRunReport> {
  const pin = source.pinPublished();
  const memoryPages = Math.ceil(platform.limits.rehearsalBytes / PAGE_SIZE_BYTES);
  // All runs begin with the same database version, so concurrent writes cannot cause a difference.
  function* onCopy(run: (copy: ForkStore) => Run): Run {
    const file = new SpilledPages(platform.temporaryFile);
    const whole = new ForkStore(source.memory, { memoryPages, file });
    whole.begin(pin.version, pin);
    const copy = request.withoutRows ? emptyCopy({ memoryPages, file }) : whole;
    try {
      if (request.withoutRows && !request.fromScratch) takeSchema(platform.engine, whole, copy);
      const result = yield* run(copy);
      if (file.failure === undefined) return result;
    } catch (error) {
      if (file.failure === undefined) throw error;
    } finally {
      file.close();
    }
    const why =
      `the migrations change more than the ${platform.limits.rehearsalBytes} bytes that a dry run keeps in memory ` +
      `(${limitNamed('rehearsalBytes')}), and a temporary file cannot hold the rest (${file.failure}): ` +
      'free some disk space, or test the migrations on a restored backup';
    throw new QuorateError('REHEARSAL_TOO_LARGE', why);
  }
  const tryAll = (order: Order): Run =>
    onCopy((copy) => tryAmongOthers(platform, copy, request, order));
  /** The triggers that count get a run of their own, so that they change no outcome and no measured time. */
  function* withKeyActions(
    tried: readonly MigrationDryRun[],
  ): Generator<undefined, readonly MigrationDryRun[]> {
    const last = tried.findLastIndex(
      ({ outcome, keyActions }) => outcome === 'applied' && keyActions === undefined,
    );
    if (last < 0 || !isMeasuring(request)) return tried;
    const needed = new Set(tried.slice(0, last + 1).map(({ name }) => name));
    const steps = request.steps.filter(({ name }) => needed.has(name));
    const { migrations } = yield* onCopy((copy) =>
      tryInOrder(platform, copy, { ...request, steps }, 'early', true),
    );
    const counted = new Map(migrations.map(({ name, keyActions }) => [name, keyActions]));
    return tried.map((each) => ({
      ...each,
      keyActions: each.keyActions ?? counted.get(each.name),
    }));
  }
  try {
    const { index, version, migrations: tried, sum } = yield* tryAll('early');
    const migrations = yield* withKeyActions(tried);
    const isReordered = isMeasuring(request) && canReorder(migrations);
    const late = isReordered
      ? differences(sum, (yield* tryAll({ lateAfter: tried })).sum)
      : undefined;
    const { namespace } = request.manifest.manifest;
    return { index, namespace, version, migrations, bytesPerMs: BYTES_PER_MS, late };
  } finally {
    source.release(pin);
  }
}

/** Tries the request's migrations on `copy`, and marks a failure that may only be due to what the dry run has left out. */
function* tryAmongOthers(
  platform: DryRunPlatform,
  copy: ForkStore,
  request: DryRunRequest,
  order: Order,
): Run {
  const result = yield* tryInOrder(platform, copy, request, order);
  const { migrations } = result;
  const failed = migrations.find(
    ({ kind, outcome }) => kind !== 'contract' && outcome === 'failed',
  );
  if (failed === undefined) return result;
  const started = platform.clock.now();
  const preceding = migrations.slice(0, migrations.indexOf(failed));
  const isInconclusive =
    preceding.some(({ name }) => request.contractsWithCode.includes(name)) ||
    (yield* needsOtherNamespaces(request, failed.name, function* (each) {
      return (yield* tryInOrder(platform, copy, each, order)).migrations;
    }));
  if (!isInconclusive) return result;
  const marked = { ...failed, needsOthers: true, ms: failed.ms + platform.clock.now() - started };
  return { ...result, migrations: migrations.map((each) => (each === failed ? marked : each)) };
}

/**
 * Applies lists of migrations, one after another, to a database in memory that is empty at first. Each request is the
 * JSON of a dry run without rows. Returns the results of each list.
 */
export function dryRunFromScratch(
  engine: Engine,
  clock: Clock,
  requests: readonly string[],
): (readonly MigrationDryRun[])[] {
  const platform = { engine, clock, limits: LIMITS, interrupted: () => false };
  const copy = emptyCopy();
  return requests.map(
    (json) => finish(tryInOrder(platform, copy, parseDryRun(json), 'early')).migrations,
  );
}

/** Runs all steps of a dry run at once. */
export function finish<T>(steps: Generator<undefined, T>): T {
  for (;;) {
    const next = steps.next();
    if (next.done === true) return next.value;
  }
}

/** Gives an empty database the schema of another. */
function takeSchema(engine: Engine, from: ForkStore, to: ForkStore): void {
  const source = engine.open(from);
  try {
    withScratch(source, to, (sql) => copySchema(new InternalSql(source), sql));
  } finally {
    source.close();
  }
}

function emptyCopy(overflow?: Overflow): ForkStore {
  const empty = new PageStore(new SlotArena());
  const copy = new ForkStore(empty.memory, overflow);
  copy.begin(empty.published);
  return copy;
}
