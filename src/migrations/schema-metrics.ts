import type { NamespaceStatus, SchemaEvent } from '../client/index.ts';
import type { Clock } from '../common/base/index.ts';
import { exposition, type Sample } from '../common/metrics/index.ts';

/** Migration metrics of one program, counted since the program started. */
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
        this.#over(`${event.namespace} ${event.name}`);
        break;
      case 'superseded':
        this.#over(`${event.namespace} ${event.name}`);
        break;
    }
  }

  #over(key: string): void {
    const since = this.#blocked.get(key);
    if (since !== undefined) this.#blockedMs += this.#clock.now() - since;
    this.#blocked.delete(key);
  }

  /** Returns the metrics as text for Prometheus. `remaining`: the rows that each backfill has left. */
  text(statuses: readonly NamespaceStatus[], remaining: Sample[]): string {
    // A migration that is no longer pending stops counting as blocked, even if another program applied it.
    const keys = statuses.flatMap((each) =>
      each.pending.map(({ name }) => `${each.namespace} ${name}`),
    );
    for (const key of this.#blocked.keys()) if (!keys.includes(key)) this.#over(key);
    const now = this.#clock.now();
    const open = [...this.#blocked.values()].reduce((sum, since) => sum + now - since, 0);
    const blockedSeconds = (this.#blockedMs + open) / 1000;
    const counts = this.#counts;
    const of = (value: (status: NamespaceStatus) => number): Sample[] =>
      statuses.map((status) => ({ labels: { namespace: status.namespace }, value: value(status) }));
    const total = (value: number): Sample[] => [{ value }];
    const samples: readonly (readonly [name: string, help: string, samples: Sample[]])[] = [
      ['version', 'Applied migrations.', of(({ version }) => version)],
      ['floor', 'Number of the newest breaking migration.', of(({ floor }) => floor)],
      ['pending', 'Migrations that come next.', of(({ pending }) => pending.length)],
      ['participants', 'Programs that take part, by state.', statuses.flatMap(participantsOf)],
      ['backfill_rows', 'Rows that current backfills have changed.', statuses.flatMap(backfillsOf)],
      ['backfill_remaining', 'Rows that current backfills have before them.', remaining],
      ['serving', 'Whether this program may use the database.', total(counts.serving ? 1 : 0)],
      ['blocked_seconds_total', 'Time that migrations have waited.', total(blockedSeconds)],
      ['migrations_total', 'Migrations of this program.', total(counts.migrations)],
      ['migration_seconds_total', 'Time that they took.', total(counts.migrationSeconds)],
      ['migrations_failed_total', 'Those that failed.', total(counts.failed)],
      ['fenced_total', 'How often this program was fenced.', total(counts.fenced)],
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
