import { must, QuorateError, reserveOf, TenantLimit } from '../../../common/base/index.ts';
import {
  type DryRunReport,
  type DryRunRequest,
  parseDryRun,
} from '../../../common/migration-rules/index.ts';
import type { Engine } from '../../engine/index.ts';
import { PageStore, SlotArena } from '../../pages/index.ts';
import { dryRunSteps, finish, whyNotOnline } from '../../schema/index.ts';
import type { RequestLoop } from '../statement/request-loop.ts';
import type { ReaderDirectory } from '../store-directory.ts';
import type { ReaderJob, ReaderSession } from './reader-session.ts';

/** Each dry run has its own instance of SQLite, whose memory is freed afterwards. One token can take two of these. */
const DRY_RUNS_MAX = 3;

type Steps = Generator<undefined, DryRunReport | undefined>;

/** Executes dry runs of migrations on a reader, at most one for each tenant. Other requests may run between their steps. */
export class DryRunExecutor {
  readonly #reader: RequestLoop<ReaderSession>;
  readonly #directory: ReaderDirectory;
  readonly #running = new Map<ReaderJob, Steps>();
  readonly #places = new TenantLimit(1);

  constructor(reader: RequestLoop<ReaderSession>, directory: ReaderDirectory) {
    this.#reader = reader;
    this.#directory = directory;
  }

  /** Runs one step, and returns the report if that was the last. Throws REHEARSAL_BUSY, and the errors of `dryRunSteps`. */
  step(job: ReaderJob, json: string): DryRunReport | undefined {
    const { guard } = this.#reader;
    if (!this.#running.has(job)) {
      const request = parseDryRun(json);
      // On a copy of the schema it is short, and need not wait for another dry run.
      if (request.withoutRows && !request.fromScratch) {
        const steps = this.#stepsOf(job, request);
        return must(guard.run(job, () => finish(steps)));
      }
      this.#begin(job, request);
    }
    const steps = must(this.#running.get(job));
    const next = guard.run(job, () => steps.next());
    return next.done === true ? must(next.value) : undefined;
  }

  #begin(job: ReaderJob, request: DryRunRequest): void {
    if (this.#running.size >= DRY_RUNS_MAX || !this.#places.allows(job.submit)) {
      throw new QuorateError(
        'REHEARSAL_BUSY',
        'this node is busy with another migration dry run: try again later, or use another node',
      );
    }
    this.#running.set(job, this.#stepsOf(job, request));
    this.#places.add(job.submit, 1);
  }

  #stepsOf(job: ReaderJob, request: DryRunRequest): Steps {
    const { clock, limits: usual, temporaryFile, guard } = this.#reader;
    // Beside another dry run, it moves its pages to a temporary file sooner.
    const rehearsalBytes =
      this.#running.size === 0 ? usual.rehearsalBytes : reserveOf(usual.rehearsalBytes);
    const limits = { ...usual, rehearsalBytes };
    const engine = this.#reader.newEngine();
    engine.databasePages = limits.databasePages;
    // The dry run reports a transaction that is too large, and goes on.
    engine.transactionBytes = Number.MAX_SAFE_INTEGER;
    const interrupted = guard.hooks.progress ?? (() => false);
    const source = this.#directory.find(job.submit.database) ?? new PageStore(new SlotArena());
    const onProgress = request.withoutRows ? undefined : this.#reporter(job, request);
    const platform = {
      engine,
      clock,
      limits,
      interrupted,
      temporaryFile,
      whyNotOnline,
      onProgress,
    };
    return abandoningAfter(engine, dryRunSteps(platform, source, request));
  }

  #reporter({ submit }: ReaderJob, { manifest }: DryRunRequest) {
    const { request, session, database } = submit;
    const where = { request, session, database, namespace: manifest.manifest.namespace };
    return (name: string, progress: string): void => {
      const doing = { phase: 'dry run', progress, isBatch: false };
      this.#reader.port.post({ kind: 'migration-phase', ...where, name, doing });
    };
  }

  /** Ends a request's dry run, if it has one. */
  end(job: ReaderJob): void {
    const steps = this.#running.get(job);
    if (steps === undefined) return;
    this.#running.delete(job);
    this.#places.add(job.submit, -1);
    steps.return(undefined);
  }

  close(): void {
    for (const job of [...this.#running.keys()]) this.end(job);
  }
}

/** After a crash, SQLite cannot close its temporary files itself. */
function* abandoningAfter(engine: Engine, steps: Steps): Steps {
  try {
    return yield* steps;
  } finally {
    engine.abandon();
  }
}
