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
import type { Engine } from '../../engine/index.ts';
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
  OrderedDryRun,
  type OrderResult,
} from './ordered-dry-run.ts';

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
    const dryRun = new OrderedDryRun(
      platform,
      request.withoutRows ? emptyCopy({ memoryPages, file }) : whole,
      request,
    );
    try {
      if (request.withoutRows && !request.fromScratch)
        dryRun.takeSchemaOf(platform.engine.open(whole));
      const result = yield* dryRun.run(order);
      if (file.failure === undefined) return result;
    } catch (error) {
      if (file.failure === undefined) throw error;
    } finally {
      dryRun.close();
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

/**
 * Applies lists of migrations, one after another, to a database in memory that is empty at first. Each request is the
 * JSON of a dry run without rows. Returns the results of each list.
 */
export function replay(
  engine: Engine,
  clock: Clock,
  requests: readonly string[],
): (readonly MigrationDryRun[])[] {
  const platform = { engine, clock, limits: LIMITS, interrupted: () => false };
  const copy = emptyCopy();
  return requests.map((json) => {
    const dryRun = new OrderedDryRun(platform, copy, parseDryRun(json));
    try {
      return finish(dryRun.run('early')).migrations;
    } finally {
      dryRun.close();
    }
  });
}

/** Runs all steps of a dry run at once. */
export function finish<T>(steps: Generator<undefined, T>): T {
  for (;;) {
    const next = steps.next();
    if (next.done === true) return next.value;
  }
}

function emptyCopy(overflow?: Overflow): ForkStore {
  const empty = new PageStore(new SlotArena());
  const copy = new ForkStore(empty.memory, overflow);
  copy.begin(empty.published);
  return copy;
}
