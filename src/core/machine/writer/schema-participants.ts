import { LIMITS } from '../../../common/base/index.ts';
import {
  type ParticipantClaim,
  type Presence,
  presenceOf,
  type SentStatement,
  SILENT_MS,
  type ToldStatements,
} from '../../../common/migration-rules/index.ts';
import type { MachineState } from './state.ts';

/** Time in ms that a new leader allows running programs to contact it and report the SQL that they use. */
const TELLING_MS = 8_000;

/** Limits on what the leader remembers: SQL statements per release of an application, and number of releases. */
const STATEMENTS_MAX = 1000;
const RELEASES_MAX = 16;

interface Release {
  readonly name: string;
  readonly declaration: string;
  /** For each SQL statement, the program instance that ran it last and when. The first entry is the oldest. */
  readonly statements: Map<string, { readonly by: string; readonly at: number }>;
}

/**
 * Tracks the running programs that take part in migrations, and the SQL that each release of them has used recently.
 * Kept only in the leader's memory: a new leader learns it anew, as programs report to it every few seconds.
 */
export class SchemaParticipants {
  readonly #state: MachineState;
  /** Time at which each running program last contacted this leader. */
  readonly #heard = new Map<string, number>();
  readonly #releases = new Map<string, Release>();
  /** The application release of each running program that has reported all its SQL statements to this leader. */
  readonly #told = new Map<string, Release>();
  /** The period of leadership that this object belongs to. It is replaced in the next, as its data may be stale. */
  readonly epoch: number | undefined;
  #since: number;

  constructor(state: MachineState) {
    this.#state = state;
    this.epoch = state.epoch;
    this.#since = state.clock.now();
  }

  /** Returns which of the application's instances are alive, since some migrations must wait for them. */
  presence(): Presence {
    const { members, clock } = this.#state;
    return presenceOf(members.all, clock.wallMs(), (id) => this.#silentMs(id));
  }

  hear(id: string): void {
    const most = this.#state.limits.schemaClients;
    if (this.#heard.size >= most) {
      // Too many programs are tracked. Drop those whose lease has expired: untracked ones count as silent anyway.
      for (const each of this.#heard.keys()) {
        if (this.#silentMs(each) > LIMITS.schemaLeaseMs) this.#heard.delete(each);
      }
    }
    if (this.#heard.size >= most) {
      // Still too many programs: forget them all. Each then counts as just seen, so no migration can run too early.
      this.#heard.clear();
      this.#since = this.#state.clock.now();
    }
    this.#heard.set(id, this.#state.clock.now());
  }

  #silentMs(id: string): number {
    return this.#state.clock.now() - (this.#heard.get(id) ?? this.#since);
  }

  /** Answers a `presence` request: the cluster's members, and how long ago each program contacted this leader. */
  report(): object {
    const { clock, members } = this.#state;
    const now = clock.now();
    return {
      sinceMs: Math.floor(now - this.#since),
      heard: Array.from(this.#heard, ([id, at]) => ({ id, ms: Math.floor(now - at) })),
      nowMs: clock.wallMs(),
      members: members.all,
    };
  }

  /** Whether a program has contacted this node during its current leadership, less than `SILENT_MS` ago. */
  wasHeard(id: string): boolean {
    return this.#heard.has(id) && this.#silentMs(id) < SILENT_MS;
  }

  /** Stores the SQL that a program reports, if any. False = it sent only an update, and must send its full list. */
  tell(
    { id, release: name }: ParticipantClaim,
    declaration: string,
    told: ToldStatements | undefined,
  ): boolean {
    const now = this.#state.clock.now();
    const key = `${declaration} ${name}`;
    const release = this.#releases.get(key) ?? { name, declaration, statements: new Map() };
    // Reinsert the release at the end of the map, so that the least recently reported one is evicted first.
    this.#releases.delete(key);
    this.#releases.set(key, release);
    if (this.#releases.size > RELEASES_MAX) this.#forgetOldest();
    const { statements } = release;
    for (const { sql, ageMs } of told?.texts ?? []) {
      const at = now - ageMs;
      if ((statements.get(sql)?.at ?? Number.NEGATIVE_INFINITY) >= at) continue;
      statements.delete(sql);
      statements.set(sql, { by: id, at });
    }
    for (const sql of statements.keys()) {
      if (statements.size <= STATEMENTS_MAX) break;
      statements.delete(sql);
    }
    const isComplete = told?.all !== false || this.#told.get(id) === release;
    if (isComplete) this.#told.set(id, release);
    return isComplete;
  }

  #forgetOldest(): void {
    const [[key, oldest]] = this.#releases;
    this.#releases.delete(key);
    for (const [id, release] of this.#told) if (release === oldest) this.#told.delete(id);
  }

  leave(id: string): void {
    this.#told.delete(id);
  }

  /** Whether this leader is new and still waits for program `id` to report the SQL statements that it uses. */
  isYetToTell(id: string): boolean {
    return !this.#told.has(id) && this.#state.clock.now() - this.#since < TELLING_MS;
  }

  /** Returns the SQL recently used by the releases that the programs `ids` run; without `ids`, by all releases. */
  sentStatements(ids?: readonly string[]): readonly SentStatement[] {
    const { members } = this.presence();
    const now = this.#state.clock.now();
    const releases = new Set(ids?.map((id) => this.#told.get(id)) ?? this.#told.values());
    return [...releases].flatMap((release) => {
      if (release === undefined) return [];
      const { name, declaration, statements } = release;
      return Array.from(statements, ([sql, { by, at }]) => {
        const address = members?.get(by) ?? by;
        return { sql, release: name, declaration, by: address, ageMs: Math.floor(now - at) };
      });
    });
  }
}
