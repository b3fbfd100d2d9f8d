import { LIMITS } from '../../../common/base/index.ts';
import {
  type ParticipantClaim,
  type Presence,
  presenceOf,
  type SentStatement,
  type ToldStatements,
} from '../../../common/migration-rules/index.ts';
import type { MachineState } from './state.ts';

/** Time in ms within which running programs register again and report their statements to a new leader. */
const TELLING_MS = 8_000;

/** Maximum number of statements that are kept per release, and of releases. */
const STATEMENTS_MAX = 1000;
const RELEASES_MAX = 16;

interface Release {
  readonly name: string;
  readonly declaration: string;
  /** For each statement, who sent it last and when. The first entry is the oldest. */
  readonly statements: Map<string, { readonly by: string; readonly at: number }>;
}

/**
 * Tracks the migration participants that have contacted this leader, and the statements that their releases have sent
 * recently. Kept only in memory: the next leader learns it anew, as running programs register again every few seconds.
 */
export class SchemaParticipants {
  readonly #state: MachineState;
  /** Time of the last contact with each participant in this epoch. */
  readonly #heard = new Map<string, number>();
  readonly #releases = new Map<string, Release>();
  /** For each participant that has reported all its statements to this leader, its release. */
  readonly #told = new Map<string, Release>();
  /** A new instance is made for each epoch, so that nothing from an earlier one is trusted. */
  readonly epoch: number | undefined;
  #since: number;

  constructor(state: MachineState) {
    this.#state = state;
    this.epoch = state.epoch;
    this.#since = state.clock.now();
  }

  /** Returns which participants are alive, for decisions that must wait for them. */
  presence(): Presence {
    const { members, clock } = this.#state;
    return presenceOf(members.all, clock.wallMs(), (id) => this.#silentMs(id));
  }

  hear(id: string): void {
    const most = this.#state.limits.schemaClients;
    if (this.#heard.size >= most) {
      // The list is full. Drop participants whose lease has expired: they count as silent without an entry too.
      for (const each of this.#heard.keys()) {
        if (this.#silentMs(each) > LIMITS.schemaLeaseMs) this.#heard.delete(each);
      }
    }
    if (this.#heard.size >= most) {
      // Still full: start over. All participants then count as just seen, so that no migration can run too early.
      this.#heard.clear();
      this.#since = this.#state.clock.now();
    }
    this.#heard.set(id, this.#state.clock.now());
  }

  #silentMs(id: string): number {
    return this.#state.clock.now() - (this.#heard.get(id) ?? this.#since);
  }

  /** Returns the answer to a client's `presence` request. */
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

  /** Whether a participant has contacted this leader in this epoch, less than `silentMs` ago. */
  wasHeard(id: string, silentMs: number): boolean {
    return this.#heard.has(id) && this.#silentMs(id) < silentMs;
  }

  /** Stores a registration's statements (undefined from old releases). False = the participant must resend all. */
  tell(
    { id, release: name }: ParticipantClaim,
    declaration: string,
    told: ToldStatements | undefined,
  ): boolean {
    const now = this.#state.clock.now();
    const key = `${declaration} ${name}`;
    const release = this.#releases.get(key) ?? { name, declaration, statements: new Map() };
    // Moves the release to the end, so that the oldest one is always the first.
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

  /** Whether this leader is new and the participant has not yet reported its statements. */
  isYetToTell(id: string): boolean {
    return !this.#told.has(id) && this.#state.clock.now() - this.#since < TELLING_MS;
  }

  /** Returns the recent statements of these participants' releases, or of all. */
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
