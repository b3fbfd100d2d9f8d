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
import { canReorder, differences } from './dry-run-results.ts';
import {
  BYTES_PER_MS,
  type DryRunPlatform,
  isMeasuring,
  type Order,
  type OrderResult,
  tryInOrder,
} from './ordered-dry-run.ts';
import { needsOtherNamespaces } from './other-namespaces.ts';
import { copySchema, withScratch } from './schema-copy.ts';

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
  // Both migration orders are tried on the same database version, so concurrent writes cannot cause a difference.
  function* tryAll(order: Order): Generator<undefined, OrderResult> {
    const file = new SpilledPages(platform.temporaryFile);
    const whole = new ForkStore(source.memory, { memoryPages, file });
    whole.begin(pin.version, pin);
    const copy = request.withoutRows ? emptyCopy({ memoryPages, file }) : whole;
    try {
      if (request.withoutRows && !request.fromScratch) takeSchema(platform.engine, whole, copy);
      const result = yield* tryAmongOthers(platform, copy, request, order);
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
  try {
    const { index, version, migrations, sum } = yield* tryAll('early');
    const isReordered = isMeasuring(request) && canReorder(migrations);
    const late = isReordered ? differences(sum, (yield* tryAll('late')).sum) : undefined;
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
): Generator<undefined, OrderResult> {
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
