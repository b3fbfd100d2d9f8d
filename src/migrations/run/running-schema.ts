import {
  type Schema,
  type SchemaDecision,
  type SchemaGoal,
  type SchemaPlan,
  schemaAccess,
} from '../../client/index.ts';
import { overallReadiness, QuorateError, refuseUnknownOptions } from '../../common/base/index.ts';
import type { ControlAction } from '../../common/migration-rules/index.ts';
import type { Migrations } from '../define.ts';
import { backfillRemaining } from '../inspect/backfill-remaining.ts';
import { allowedNames, goalState, hasApplied } from '../inspect/goal.ts';
import { readOverview, schemaStatus } from '../inspect/status.ts';
import { verifySchema } from '../inspect/verify.ts';
import { operate } from '../operate.ts';
import type { SchemaMeter } from '../schema-metrics.ts';
import type { Coordinator } from './coordinator.ts';
import type { EventHub } from './event-hub.ts';
import type { Instance } from './reconciliation.ts';
import type { RunningTemplate } from './template.ts';

/** The schema of a database, as a running instance uses it. */
export interface RunningSchema extends Schema {
  /** The error for which the instance is refused for good; undefined while waiting may help. */
  readonly refusal: QuorateError | undefined;
}

const GOAL_OPTIONS = ['to', 'namespace', 'signal'];
const DECISION_OPTIONS = ['namespace', 'reason'];

export function runningSchema(
  { client, migrations, database, observer, participant, closing }: Instance,
  coordinator: Coordinator,
  hub: EventHub,
  meter: SchemaMeter,
  template: RunningTemplate | undefined,
): RunningSchema {
  async function decide(
    action: ControlAction,
    value: string,
    decision: SchemaDecision = {},
  ): Promise<void> {
    refuseUnknownOptions(`schema.${action}()`, decision, DECISION_OPTIONS);
    const only = migrations.length === 1 ? migrations[0]?.namespace : undefined;
    const namespace = decision.namespace ?? only;
    if (namespace === undefined) {
      const why =
        'the application declares migrations in several namespaces: choose one with the option "namespace"';
      throw new QuorateError('INVALID_ARGUMENT', why);
    }
    const { reason = '' } = decision;
    await operate(observer, { action, namespace, value, by: participant.id, reason });
    if (action === 'repair') coordinator.clearFailure(namespace, value);
    coordinator.poke();
  }

  async function close(): Promise<void> {
    closing.abort();
    if (template !== undefined) schemaAccess(database).context.templates.delete(template);
    await Promise.all([coordinator.close(), template?.closed()]);
    hub.close();
    await observer.close();
  }

  return {
    get readiness() {
      const own = coordinator.readiness;
      if (template === undefined || own.state === 'not-ready') return own;
      return overallReadiness([own, template.readiness]);
    },
    get refusal() {
      return coordinator.refusal;
    },
    get reports() {
      return coordinator.reports;
    },
    poke: () => coordinator.poke(),
    status: () => schemaStatus(observer),
    verify: () => verifySchema(observer, { migrations }),
    hold: (decision) => decide('hold', '', decision),
    release: (decision) => decide('release', '', decision),
    exclude: (id, decision) => decide('exclude', id, decision),
    include: (id, decision) => decide('include', id, decision),
    finalize: (migration = '', decision = {}) => decide('finalize', migration, decision),
    repair: (migration, decision) => decide('repair', migration, decision),
    close,
    [Symbol.asyncDispose]: close,

    async ready(options = {}) {
      refuseUnknownOptions('schema.ready()', options, ['signal']);
      await coordinator.ready(options.signal);
    },

    watch(options = {}) {
      refuseUnknownOptions('schema.watch()', options, ['signal']);
      return hub.watch(options.signal);
    },

    async wait(goal = {}) {
      refuseUnknownOptions('schema.wait()', goal, GOAL_OPTIONS);
      await reached(coordinator, migrations, goal);
    },

    async plan() {
      // The migration state is unknown until the background loop has asked the leader once, so wait for that.
      if (coordinator.reports.length === 0) await coordinator.nextDecision();
      const { waits } = await readOverview(observer);
      return migrations.map((each): SchemaPlan => {
        const report = coordinator.report(each.namespace);
        const missing = each.program.manifest.entries.filter(
          ({ name }) => report === undefined || !hasApplied(each, report, name),
        );
        return {
          namespace: each.namespace,
          pending: missing.map(({ name, kind, auto }) => ({ name, kind: auto ? 'auto' : kind })),
          waits: waits.filter(({ namespace }) => namespace === each.namespace),
        };
      });
    },

    async up(goal = {}) {
      refuseUnknownOptions('schema.up()', goal, GOAL_OPTIONS);
      for (const each of listsWith(migrations, goal)) {
        coordinator.allow(each.namespace, allowedNames(each, { to: goal.to, phase: 'all' }));
      }
      await reached(coordinator, migrations, goal);
    },

    async baseline(migration, decision = {}) {
      refuseUnknownOptions('schema.baseline()', decision, DECISION_OPTIONS);
      const { namespace, reason } = decision;
      const [list] = listsWith(migrations, { to: migration, namespace });
      const decided = { by: participant.id, reason: reason ?? 'by the program' };
      await client.baseline(list, migration, decided);
      coordinator.poke();
    },

    async metrics() {
      const statuses = await schemaStatus(observer);
      return meter.text(statuses, await backfillRemaining(observer, migrations, statuses));
    },
  };
}

/** Returns the migration lists that match `namespace` and contain the migration `to`. Throws MIGRATION_UNKNOWN. */
function listsWith(migrations: readonly Migrations[], { to, namespace }: SchemaGoal): Migrations[] {
  const found = migrations
    .filter((each) => namespace === undefined || each.namespace === namespace)
    .filter(({ program }) => to === undefined || program.entry(to) !== undefined);
  if (found.length > 0) return found;
  const why =
    `the application declares no ${to === undefined ? 'migrations' : `migration ${to}`} in ` +
    `${namespace === undefined ? 'any namespace' : `namespace '${namespace}'`}`;
  throw new QuorateError('MIGRATION_UNKNOWN', why);
}

/** Waits until the migrations up to `wanted.to` are applied. Throws MIGRATION_UNKNOWN, or the error of one of them. */
async function reached(
  coordinator: Coordinator,
  migrations: readonly Migrations[],
  wanted: SchemaGoal,
): Promise<void> {
  const goal = { to: wanted.to, phase: 'all' } as const;
  for (;;) {
    // Look up the lists on each pass, as the migration loop replaces them when it adopts the database's checksums.
    const missing = listsWith(migrations, wanted).filter((each) => {
      const report = coordinator.report(each.namespace);
      return report === undefined || !goalState(each, goal, report).reached;
    });
    if (missing.length === 0) return;
    for (const each of missing) {
      const failure = coordinator.failure(each.namespace, allowedNames(each, goal));
      if (failure !== undefined) throw failure;
    }
    await coordinator.nextDecision(wanted.signal);
  }
}
