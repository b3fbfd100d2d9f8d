import type { Database, Schema, SchemaEvent } from '../../../src/client/index.ts';
import { type Clock, QuorateError, type Random } from '../../../src/common/base/index.ts';
import { openSchema } from '../../../src/migrations/index.ts';
import type { SchemaView, ViewMember } from '../checkers/index.ts';
import { Violation } from '../invariants/violation.ts';
import { watchHeartbeats } from './heartbeat-watch.ts';
import type { Release } from './schema-releases.ts';

/** The surroundings in which participants start. */
export interface ParticipantHost {
  readonly clock: Clock;
  /** Ids of the cluster's members. Migrations do not wait for other nodes. */
  readonly members: ReadonlySet<string>;
  /** The members that still run the previous release of Quorate. */
  readonly earlier: {
    /** Makes one of them run the present version from its next start on. */
    upgradeOne(): void;
    /** Restarts all of them with the present version. Call it when faults have ended. */
    upgradeAll(): Promise<void>;
  };
  /** Returns a client that nothing else uses. */
  connect: (name: string) => { readonly database: Database; close(): Promise<void> };
  random(purpose: string): Random;
  /** Time limit for all migrations that may be applied, once faults have ended. */
  settleMs: number;
  /** Examines every entry; missing if the run cannot do that. */
  readonly witness?: SchemaOnlooker | undefined;
  failed(error: unknown): void;
}

/** Knowledge about the database beyond the answers to clients. */
export interface SchemaOnlooker {
  readonly view: SchemaView;
  presence: (member: ViewMember) => boolean;
  wasFit(start: string): boolean;
}

/** One start of one copy of the application, which takes part in the migrations until it ends. */
export class SchemaCopy {
  readonly release: Release;
  readonly database: Database;
  readonly schema: Schema;
  /** Whether it was told that it may use the database. The fence judges its later statements. */
  declared = false;
  serving = false;
  /** For a client: whether migrations must wait for it, also shortly after it has crashed. */
  readonly isSurelyPresent: () => boolean;
  readonly #start: string;
  readonly #host: ParticipantHost;
  readonly #close: () => Promise<void>;

  constructor(
    host: ParticipantHost,
    id: string,
    kind: 'node' | 'client',
    number: number,
    release: Release,
  ) {
    this.release = release;
    this.#host = host;
    this.#start = `${release.name}#${number}`;
    const connection = host.connect(`app-${id}`);
    this.database = connection.database;
    this.#close = () => connection.close();
    this.isSurelyPresent = watchHeartbeats(this.database, host.clock);
    this.schema = openSchema(
      this.database,
      {
        migrations: release.migrations,
        release: this.#start,
        onEvent: (event) => {
          try {
            this.#heard(event);
          } catch (error) {
            host.failed(error);
          }
        },
      },
      { id, kind },
      { clock: host.clock, random: host.random(`copy ${number}`) },
    );
  }

  /** Ends and deregisters the copy. */
  async stop(): Promise<void> {
    await this.schema.close();
    await this.#close();
  }

  /** Ends the copy without notice. */
  async crash(): Promise<void> {
    await this.#close();
    await this.schema.close();
  }

  #heard(event: SchemaEvent): void {
    const { witness } = this.#host;
    if (event.kind === 'serving') {
      this.declared = true;
      this.serving = true;
      if (witness?.wasFit(this.#start) === false) {
        throw new Violation('MI9', `${this.#start} serves and was never registered where it fits`);
      }
    } else if (event.kind === 'fenced' || event.kind === 'refused' || event.kind === 'waiting') {
      this.serving = false;
    } else if (event.kind === 'committed' || event.kind === 'superseded') {
      this.#checkApplied(event.name);
    }
  }

  /**
   * MI12: an answer that a migration is applied refers to the right migration. It may be committed before any node has
   * applied it.
   */
  #checkApplied(name: string, isLate = false): void {
    const { witness, clock, settleMs, failed } = this.#host;
    const meant = this.release.migrations.program.entry(name)?.checksum;
    const found = witness?.view.history.find((row) => row.name === name);
    if (witness === undefined || found?.checksum === meant) return;
    if (found === undefined && !isLate) {
      clock.after(settleMs, () => {
        try {
          this.#checkApplied(name, true);
        } catch (error) {
          failed(error);
        }
      });
      return;
    }
    throw new Violation('MI12', `${this.#start} is told that ${name} is applied, and it is not`);
  }
}

/** Errors that keep code from a schema that it does not fit. */
const FENCED: ReadonlySet<string> = new Set([
  'SCHEMA_FENCED',
  'SCHEMA_TOO_OLD',
  'SCHEMA_TOO_NEW',
  'SCHEMA_UNREGISTERED',
  'SCHEMA_DIVERGED',
  'SCHEMA_UNDECLARED',
]);

/** Whether the fence has refused a statement; it had no effect then. `CLOSED`: the copy ended meanwhile. */
export function isFenced(error: unknown): error is QuorateError {
  return error instanceof QuorateError && FENCED.has(error.code);
}

export function isClosed(error: unknown): error is QuorateError {
  return error instanceof QuorateError && error.code === 'CLOSED';
}
