import type { NamespaceStatus, SchemaEvent } from '../client/index.ts';
import type { Clock } from '../common/base/index.ts';
import { exposition, type Sample } from '../common/metrics/index.ts';

/** Migration metrics of one instance, counted since the instance started. */
export class SchemaMeter {
  readonly #clock: Pick<Clock, 'now'>;
  /** For each blocked migration (by older code, an operator or the required order), the time when it was blocked. */
  readonly #blocked = new Map<string, number>();
  #blockedMs = 0;
  readonly #counts = { migrations: 0, migrationSeconds: 0, failed: 0, fenced: 0, serving: false };

  constructor(clock: Pick<Clock, 'now'>) {
    this.#clock = clock;
  }

  count(event: SchemaEvent): void {
    const counts = this.#counts;
    switch (event.kind) {
      case 'serving':
        counts.serving = true;
        break;
      case 'waiting':
      case 'refused':
        counts.serving = false;
        break;
      case 'fenced':
      case 'failed':
        counts[event.kind]++;
        break;
      case 'blocked': {
        const key = `${event.namespace} ${event.name}`;
        if (!this.#blocked.has(key)) this.#blocked.set(key, this.#clock.now());
        break;
      }
      case 'committed':
        counts.migrations++;
        counts.migrationSeconds += event.ms / 1000;
        this.#unblock(`${event.namespace} ${event.name}`);
        break;
      case 'superseded':
        this.#unblock(`${event.namespace} ${event.name}`);
        break;
    }
  }

  #unblock(key: string): void {
    const since = this.#blocked.get(key);
    if (since !== undefined) this.#blockedMs += this.#clock.now() - since;
    this.#blocked.delete(key);
  }

  /** Returns the metrics as text for Prometheus. `remaining`: the rows that each backfill has left. */
  text(statuses: readonly NamespaceStatus[], remaining: Sample[]): string {
    // A migration that is no longer pending stops counting as blocked, even if another instance applied it.
    const keys = statuses.flatMap((each) =>
      each.pending.map(({ name }) => `${each.namespace} ${name}`),
    );
    for (const key of this.#blocked.keys()) if (!keys.includes(key)) this.#unblock(key);
    const now = this.#clock.now();
    const open = [...this.#blocked.values()].reduce((sum, since) => sum + now - since, 0);
    const blockedSeconds = (this.#blockedMs + open) / 1000;
    const counts = this.#counts;
    const of = (value: (status: NamespaceStatus) => number): Sample[] =>
      statuses.map((status) => ({ labels: { namespace: status.namespace }, value: value(status) }));
    const total = (value: number): Sample[] => [{ value }];
    const samples: readonly (readonly [name: string, help: string, samples: Sample[]])[] = [
      [
        'version',
        'Schema version: the number of applied migrations, not counting contract migrations.',
        of(({ version }) => version),
      ],
      [
        'floor',
        'Schema version of the newest applied migration that locks out older code.',
        of(({ floor }) => floor),
      ],
      [
        'pending',
        'Number of pending migrations that are next in line, including delayed ones.',
        of(({ pending }) => pending.length),
      ],
      [
        'participants',
        'Number of application instances that have registered their migrations, by state.',
        statuses.flatMap(participantsOf),
      ],
      [
        'backfill_rows',
        'Number of rows that each running backfill has changed so far.',
        statuses.flatMap(backfillsOf),
      ],
      [
        'backfill_remaining',
        'Number of rows that each running backfill still has to scan, counted up to 100000.',
        remaining,
      ],
      [
        'serving',
        '1 if this instance may use the database, otherwise 0.',
        total(counts.serving ? 1 : 0),
      ],
      [
        'blocked_seconds_total',
        'Total time for which migrations of this instance were blocked, in seconds.',
        total(blockedSeconds),
      ],
      [
        'migrations_total',
        'Number of migrations that this instance has applied.',
        total(counts.migrations),
      ],
      [
        'migration_seconds_total',
        'Total duration of the migrations that this instance has applied, in seconds.',
        total(counts.migrationSeconds),
      ],
      [
        'migrations_failed_total',
        'Number of migration failures that this instance has reported.',
        total(counts.failed),
      ],
      [
        'fenced_total',
        'Number of times that this instance was locked out because the schema no longer matched its code.',
        total(counts.fenced),
      ],
    ];
    const families = Object.fromEntries(
      samples.map(([name, help, own]) => [`quorate_schema_${name}`, [help, own]] as const),
    );
    return exposition(families, 'prometheus');
  }
}

function participantsOf({ namespace, participants }: NamespaceStatus): Sample[] {
  return ['active', 'draining', 'excluded'].map((state) => {
    const value = participants.filter((each) => each.state === state).length;
    return { labels: { namespace, state }, value };
  });
}

function backfillsOf({ namespace, pending }: NamespaceStatus): Sample[] {
  return pending
    .filter(({ kind }) => kind === 'data')
    .map(({ name, done }) => ({ labels: { namespace, migration: name }, value: done }));
}
