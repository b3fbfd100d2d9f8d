import type { Clock } from '../../../../common/base/index.ts';
import {
  type ParticipantClaim,
  type Presence,
  RecentStatements,
  type SentStatement,
  type StatementReport,
} from '../../../../common/migration-rules/index.ts';
import type { Rights } from '../../../../common/rights/index.ts';

/** Time in ms that running instances get to report their statements to a leader that does not have them. */
const REPORTING_MS = 8_000;
/** Limits on what the leader remembers for all databases together. */
const RELEASES_MAX = 10_000;
const CHARACTERS_MAX = 32_000_000;

/** A release of an application. All databases that it uses with the same migrations share its statements. */
interface Release {
  readonly name: string;
  readonly declaration: string;
  /** For each statement, the instance that ran it last, and when. */
  readonly statements: RecentStatements<{ readonly by: string; readonly at: number }>;
  reportedAt: number;
}

/** An instance that has reported all its statements for a database. */
interface Reporter {
  readonly kind: ParticipantClaim['kind'];
  /** Key of its release. */
  readonly release: string;
}

/** The statements that running instances have reported to the leader. A node may use many databases under one id. */
export class ReportedStatements {
  readonly #clock: Pick<Clock, 'now'>;
  readonly #isGone: (id: string) => boolean;
  /** By declaration, name and the reporters' rights, the least recently reported first. */
  readonly #releases = new Map<string, Release>();
  /** By database, and then by the id of the instance. */
  readonly #reporters = new Map<string, Map<string, Reporter>>();
  #characters = 0;
  /** The last time at which statements of running instances were missing: at the election, or for lack of memory. */
  #incompleteAt: number;

  constructor(clock: Pick<Clock, 'now'>, isGone: (id: string) => boolean) {
    this.#clock = clock;
    this.#isGone = isGone;
    this.#incompleteAt = clock.now();
  }

  /** Stores a report. Returns false if it is only an update, and the instance must send its full list. */
  add(
    database: string,
    { id, kind, release: name }: ParticipantClaim,
    declaration: string,
    report: StatementReport | undefined,
    { holder, databases }: Rights,
  ): boolean {
    const now = this.#clock.now();
    // A token must neither read nor add to the statements of other databases by claiming to be the same release.
    const key = JSON.stringify([declaration, name, holder, databases]);
    const wasComplete = this.#reporters.get(database)?.get(id)?.release === key;
    const release: Release = this.#releases.get(key) ?? {
      name,
      declaration,
      statements: new RecentStatements(),
      reportedAt: now,
    };
    release.reportedAt = now;
    this.#releases.delete(key);
    this.#releases.set(key, release);
    const { statements } = release;
    this.#characters -= statements.characters;
    for (const { sql, ageMs } of [...(report?.texts ?? []), ...(report?.long ?? [])]) {
      const at = now - ageMs;
      if (at > (statements.get(sql)?.at ?? Number.NEGATIVE_INFINITY))
        statements.set(sql, { by: id, at });
    }
    this.#characters += statements.characters;
    this.#makeSpace(now);
    if (wasComplete || report?.all === false) return wasComplete;
    const reporters = this.#reporters.get(database) ?? new Map<string, Reporter>();
    // A client that has crashed never leaves. A node counts for as long as it is a member.
    for (const [other, reporter] of reporters) {
      if (reporter.kind === 'client' && this.#isGone(other)) reporters.delete(other);
    }
    this.#reporters.set(database, reporters.set(id, { kind, release: key }));
    return true;
  }

  #makeSpace(now: number): void {
    for (const [key, { statements, reportedAt }] of this.#releases) {
      if (this.#releases.size <= RELEASES_MAX && this.#characters <= CHARACTERS_MAX) return;
      this.#releases.delete(key);
      this.#characters -= statements.characters;
      if (now - reportedAt < REPORTING_MS) this.#incompleteAt = now;
      for (const [database, reporters] of this.#reporters) {
        for (const [id, { release }] of reporters) if (release === key) this.leave(database, id);
      }
    }
  }

  leave(database: string, id: string): void {
    const reporters = this.#reporters.get(database);
    reporters?.delete(id);
    if (reporters?.size === 0) this.#reporters.delete(database);
  }

  /** Whether the leader lacks the statements of an instance, which may still report them. */
  isAwaited(database: string, id: string): boolean {
    if (this.#reporters.get(database)?.has(id) === true) return false;
    return this.#clock.now() - this.#incompleteAt < REPORTING_MS;
  }

  /** Returns the statements of the releases that the instances `ids` run; without `ids`, of all that use the database. */
  of(database: string, { members }: Presence, ids?: readonly string[]): readonly SentStatement[] {
    const now = this.#clock.now();
    const reporters = [...(this.#reporters.get(database) ?? [])];
    const own = reporters.filter(([id]) => ids?.includes(id) !== false);
    const instances = new Set(reporters.map(([id]) => id));
    const instanceOf = new Map(own.map(([id, { release }]) => [release, id]));
    return [...instanceOf].flatMap(([key, instance]) => {
      const release = this.#releases.get(key);
      if (release === undefined) return [];
      const { name, declaration, statements } = release;
      return Array.from(statements.entries(), ([sql, { by, at }]) => {
        // The instance that ran it last may use another database, whose instances must not be named here.
        const id = instances.has(by) ? by : instance;
        const address = members?.get(id) ?? id;
        return { sql, release: name, declaration, by: address, ageMs: Math.floor(now - at) };
      });
    });
  }
}
