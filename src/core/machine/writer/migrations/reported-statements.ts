import { type Clock, SharedLimit } from '../../../../common/base/index.ts';
import {
  type ParticipantClaim,
  type Presence,
  RecentStatements,
  type SentStatement,
  type StatementReport,
} from '../../../../common/migration-rules/index.ts';
import { type Rights, TOKEN_SHARING } from '../../../../common/rights/index.ts';

/** Time in ms that running instances get to report their statements to a leader that does not have them. */
const REPORTING_MS = 8_000;
/** What the leader remembers for all databases together. A short release counts as more, so there are at most 10,000. */
const CHARACTERS_MAX = 32_000_000;
const RELEASE_CHARACTERS_MIN = 3_200;

/** Where reported statements have run: in `database`, or, if that is a template, in one that matches `pattern`. */
export interface Origin {
  readonly database: string;
  readonly pattern?: string | undefined;
}

/** The last use of a statement, and all places where it has run. */
interface Use {
  readonly by: string;
  readonly at: number;
  /** Bit N stands for `origins[N]` of the release. A set would be too large with thousands of databases. */
  origins: bigint;
}

/** A release of an application. All databases that it uses with the same migrations share its statements. */
interface Release {
  readonly name: string;
  readonly declaration: string;
  readonly statements: RecentStatements<Use>;
  /** Undefined = the database is gone, and a new origin may take the position. */
  readonly origins: (Origin | undefined)[];
  /** The token that has first reported it. See `Rights.tenant`. */
  readonly tenant: string;
  reportedAt: number;
}

/** An instance that has reported all its statements for a database. */
interface Reporter {
  readonly kind: ParticipantClaim['kind'];
  /** Key of its release. */
  readonly release: string;
  /** Index in the `origins` of that release. */
  readonly origin: number;
}

/** The statements that running instances have reported to the leader. A node may use many databases under one id. */
export class ReportedStatements {
  readonly #clock: Pick<Clock, 'now'>;
  readonly #isGone: (id: string) => boolean;
  /** By declaration, name and the reporters' rights, the least recently reported first. */
  readonly #releases = new Map<string, Release>();
  /** By database, and then by the id of the instance. */
  readonly #reporters = new Map<string, Map<string, Reporter>>();
  readonly #characters = new SharedLimit<string>(CHARACTERS_MAX, TOKEN_SHARING);
  readonly #electedAt: number;
  /** When statements of a database's running instances were last dropped for lack of memory. */
  readonly #droppedAt = new Map<string, number>();

  constructor(clock: Pick<Clock, 'now'>, isGone: (id: string) => boolean) {
    this.#clock = clock;
    this.#isGone = isGone;
    this.#electedAt = clock.now();
  }

  /** Stores a report. Returns false if it is only an update, and the instance must send its full list. */
  add(
    from: Origin,
    { id, kind, release: name }: ParticipantClaim,
    declaration: string,
    report: StatementReport | undefined,
    { holder, databases, tenant }: Rights,
  ): boolean {
    const now = this.#clock.now();
    // A token must neither read nor add to the statements of other databases by claiming to be the same release.
    const key = JSON.stringify([declaration, name, holder, databases]);
    const { database } = from;
    const known = this.#reporters.get(database)?.get(id);
    const wasComplete = known?.release === key;
    const release: Release = this.#releases.get(key) ?? {
      name,
      declaration,
      statements: new RecentStatements(),
      origins: [],
      tenant,
      reportedAt: now,
    };
    release.reportedAt = now;
    if (this.#releases.delete(key)) this.#count(release, -1);
    this.#releases.set(key, release);
    const { statements } = release;
    // An update does not say whether the database is a template. If that is not known yet, the full list will follow.
    const isUpdate = report?.all === false;
    const origin = isUpdate ? (wasComplete ? known.origin : undefined) : indexIn(release, from);
    const bit = origin === undefined ? 0n : 1n << BigInt(origin);
    for (const { sql, ageMs } of report?.texts ?? []) {
      const at = now - ageMs;
      const last = statements.get(sql);
      const origins = (last?.origins ?? 0n) | bit;
      if (last === undefined || at > last.at) statements.set(sql, { by: id, at, origins });
      else last.origins = origins;
    }
    this.#count(release, 1);
    this.#makeSpace(release, now);
    if (isUpdate || origin === undefined) return wasComplete;
    const reporters = this.#reporters.get(database) ?? new Map<string, Reporter>();
    // A client that has crashed never leaves. A node counts for as long as it is a member.
    for (const [other, reporter] of reporters) {
      if (reporter.kind === 'client' && this.#isGone(other)) reporters.delete(other);
    }
    this.#reporters.set(database, reporters.set(id, { kind, release: key, origin }));
    return true;
  }

  #count({ tenant, statements }: Release, sign: 1 | -1): void {
    this.#characters.add(tenant, sign * Math.max(RELEASE_CHARACTERS_MIN, statements.characters));
  }

  /** Drops the least recently reported releases. A token that exceeds its share loses its own first (S21). */
  #makeSpace(reported: Release, now: number): void {
    const characters = this.#characters;
    const { tenant } = reported;
    for (const [key, release] of this.#releases) {
      if (tenant === '' || release === reported || characters.allows(tenant, 0)) break;
      if (release.tenant === tenant) this.#drop(key, release, now);
    }
    for (const [key, release] of this.#releases) {
      if (characters.total <= characters.limit) break;
      this.#drop(key, release, now);
    }
  }

  #drop(key: string, dropped: Release, now: number): void {
    this.#releases.delete(key);
    this.#count(dropped, -1);
    for (const [database, reporters] of this.#reporters) {
      for (const [id, { release }] of reporters) {
        if (release !== key) continue;
        this.leave(database, id);
        if (now - dropped.reportedAt < REPORTING_MS) this.#droppedAt.set(database, now);
      }
    }
  }

  leave(database: string, id: string): void {
    const reporters = this.#reporters.get(database);
    reporters?.delete(id);
    if (reporters?.size === 0) this.#reporters.delete(database);
  }

  /** Drops the name of a database that does not exist. The statements stay, since other databases may share them. */
  forget(database: string): void {
    this.#reporters.delete(database);
    this.#droppedAt.delete(database);
    for (const { origins, statements } of this.#releases.values()) {
      for (const [index, origin] of origins.entries()) {
        if (origin?.database !== database) continue;
        origins[index] = undefined;
        for (const [, use] of statements.entries()) use.origins &= ~(1n << BigInt(index));
      }
    }
  }

  /** Whether the leader lacks the statements of an instance, which may still report them. */
  isAwaited(database: string, id: string): boolean {
    if (this.#reporters.get(database)?.has(id) === true) return false;
    return this.#clock.now() - (this.#droppedAt.get(database) ?? this.#electedAt) < REPORTING_MS;
  }

  /**
   * Returns the statements of the releases that the instances `ids` run; without `ids`, of all that use the database.
   * Those that have run in no place for which `mayShow` is true are marked as hidden.
   */
  of(
    database: string,
    { members }: Presence,
    mayShow: (origin: Origin) => boolean,
    ids?: readonly string[],
  ): readonly SentStatement[] {
    const now = this.#clock.now();
    const reporters = [...(this.#reporters.get(database) ?? [])];
    const own = reporters.filter(([id]) => ids?.includes(id) !== false);
    const instances = new Set(reporters.map(([id]) => id));
    const instanceOf = new Map(own.map(([id, { release }]) => [release, id]));
    return [...instanceOf].flatMap(([key, instance]) => {
      const release = this.#releases.get(key);
      if (release === undefined) return [];
      const { name, declaration, statements } = release;
      const shown = release.origins.reduce(
        (bits, origin, i) => (origin && mayShow(origin) ? bits | (1n << BigInt(i)) : bits),
        0n,
      );
      return Array.from(statements.entries(), ([sql, { by, at, origins }]) => {
        // The instance that ran it last may use another database, whose instances must not be named here.
        const id = instances.has(by) ? by : instance;
        const address = members?.get(id) ?? id;
        const sent = { sql, release: name, declaration, by: address, ageMs: Math.floor(now - at) };
        return (origins & shown) === 0n ? { ...sent, isHidden: true } : sent;
      });
    });
  }
}

/** Returns the index of an origin, which is added if it is new. */
function indexIn({ origins }: Release, { database, pattern }: Origin): number {
  const known = origins.findIndex(
    (each) => each?.database === database && each.pattern === pattern,
  );
  if (known >= 0) return known;
  const free = origins.indexOf(undefined);
  const index = free >= 0 ? free : origins.length;
  origins[index] = { database, pattern };
  return index;
}
