import { LIMITS, matchesDatabase, SharedLimit } from '../../../../common/base/index.ts';
import {
  type Presence,
  presenceOf,
  type SentStatement,
  SILENT_MS,
} from '../../../../common/migration-rules/index.ts';
import {
  coversDatabase,
  type Rights,
  ShareExceeded,
  TOKEN_SHARING,
} from '../../../../common/rights/index.ts';
import type { MachineState } from '../machine-state.ts';
import { type Origin, ReportedStatements } from './reported-statements.ts';

/**
 * Tracks the running instances that take part in migrations, and the SQL that each release of them has used recently.
 * Kept only in the leader's memory: a new leader learns it anew, as instances report to it every few seconds.
 */
export class SchemaParticipants {
  readonly #state: MachineState;
  /** Time at which each running instance last contacted this leader. */
  readonly #lastContact = new Map<string, number>();
  /** Those of these instances whose heartbeats arrive over a connection that is still open. */
  readonly #connected = new Set<string>();
  /** The databases that each of these instances has registered with, or sent heartbeats for. */
  readonly #databases = new Map<string, Set<string>>();
  /** The token of each instance that has one, and how many instances each token has. */
  readonly #tokenOf = new Map<string, string>();
  readonly #byToken: SharedLimit<string>;
  readonly statements: ReportedStatements;
  /** For each template database, the instances that use it, and the pattern of the databases that follow it. */
  readonly #templates = new Map<string, Map<string, string>>();
  /** The period of leadership that this object belongs to. It is replaced in the next, as its data may be stale. */
  readonly epoch: number | undefined;
  #since: number;

  constructor(state: MachineState) {
    this.#state = state;
    this.epoch = state.epoch;
    this.#since = state.clock.now();
    this.#byToken = new SharedLimit(state.limits.schemaClients, TOKEN_SHARING);
    this.statements = new ReportedStatements(state.clock, (id) => this.#isGone(id));
  }

  /** Returns which of the application's instances are alive, since some migrations must wait for them. */
  presence(): Presence {
    const { members, clock } = this.#state;
    return {
      ...presenceOf(members.known, clock.wallMs(), (id) => this.#silentMs(id)),
      judges: true,
      disconnectedMs: (id) => (this.#connected.has(id) ? undefined : this.#silentMs(id)),
    };
  }

  /** For how long this leader has been listening to instances. */
  get listenedMs(): number {
    return this.#state.clock.now() - this.#since;
  }

  recordHeartbeat(id: string, database: string): void {
    this.recordContact(id, database);
    this.#connected.add(id);
  }

  recordDisconnection(id: string): void {
    this.#connected.delete(id);
  }

  /** Counts an instance against its token's share (S21). Throws TOO_MANY_CONNECTIONS. */
  admit(id: string, { tenant }: Rights): void {
    if (this.#tokenOf.has(id)) return;
    const isWithinShare = (): boolean =>
      this.#byToken.heldBy(tenant) < this.#byToken.allowed(tenant);
    if (!isWithinShare()) this.#forgetGone();
    if (!isWithinShare())
      throw new ShareExceeded('TOO_MANY_CONNECTIONS', 'instances that take part in migrations');
    this.#tokenOf.set(id, tenant);
    this.#byToken.add(tenant, 1);
  }

  /** Forgets the instances whose lease has expired. Those that are not tracked count as silent anyway. */
  #forgetGone(): void {
    for (const id of this.#lastContact.keys()) {
      if (!this.#isGone(id)) continue;
      this.#lastContact.delete(id);
      this.#connected.delete(id);
      this.#databases.delete(id);
    }
    for (const [id, token] of this.#tokenOf) {
      if (this.#lastContact.has(id)) continue;
      this.#tokenOf.delete(id);
      this.#byToken.add(token, -1);
    }
  }

  recordContact(id: string, database?: string): void {
    const most = this.#state.limits.schemaClients;
    if (this.#lastContact.size >= most) this.#forgetGone();
    if (this.#lastContact.size >= most) {
      // Still too many instances: forget them all. Each then counts as just seen, so no migration can run too early.
      this.#lastContact.clear();
      this.#connected.clear();
      this.#databases.clear();
      this.#since = this.#state.clock.now();
    }
    this.#lastContact.set(id, this.#state.clock.now());
    if (database !== undefined)
      this.#databases.set(id, (this.#databases.get(id) ?? new Set<string>()).add(database));
  }

  #silentMs(id: string): number {
    return this.#state.clock.now() - (this.#lastContact.get(id) ?? this.#since);
  }

  /**
   * Answers a `presence` request: the members, when each instance contacted this leader, and the database's templates. A
   * token is not told the ids of other databases' instances, since with an id it could send their heartbeats.
   */
  report(database: string, rights: Rights): object {
    const { clock, members } = this.#state;
    const now = clock.now();
    const isVisible = (id: string): boolean =>
      rights.holder === 'administrator' || this.#databases.get(id)?.has(database) === true;
    const heard = [...this.#lastContact].filter(([id]) => isVisible(id));
    return {
      sinceMs: Math.floor(now - this.#since),
      heard: heard.map(([id, at]) => ({ id, ms: Math.floor(now - at) })),
      connected: [...this.#connected].filter(isVisible),
      nowMs: clock.wallMs(),
      members: members.known,
      templates: this.templatesToShow(database, rights),
      // Without it, an instance of 0.9.0 keeps a seed behind a contract by itself, and tells its user to upgrade
      // the leader. Delete this in 0.11.0.
      followsContracts: true,
    };
  }

  /** Returns the templates of a database that the rights cover. */
  templatesToShow(database: string, rights: Rights): readonly string[] {
    return this.templatesOf(database).filter((name) => coversDatabase(rights, name));
  }

  /** Answers a `statements` request with the SQL that has run in databases which the rights cover. */
  statementsToShow(database: string, rights: Rights): readonly SentStatement[] {
    const all = this.statements.of(database, this.presence(), (origin) => covers(rights, origin));
    return all.filter(({ isHidden }) => !isHidden);
  }

  /**
   * Returns the SQL of the instances `ids`, which a migration must not break. The reason why it waits is stored in its
   * database, for every token of that to read. So the SQL of other databases is hidden even from an administrator.
   * That includes all SQL that is reported to a template, since it may have run in any database that follows it.
   */
  statementsToCheck(database: string, ids: readonly string[]): readonly SentStatement[] {
    const isOwn = (origin: Origin): boolean =>
      origin.database === database && origin.pattern === undefined;
    return this.statements.of(database, this.presence(), isOwn, ids);
  }

  /** Whether an instance has contacted this node during its current leadership, less than `SILENT_MS` ago. */
  hadRecentContact(id: string): boolean {
    return this.#lastContact.has(id) && this.#silentMs(id) < SILENT_MS;
  }

  /** Records which databases follow the template `database` for an instance; undefined = none, or it has left. */
  setTemplate(database: string, id: string, pattern: string | undefined): void {
    const instances = this.#templates.get(database) ?? new Map<string, string>();
    if (pattern === undefined) instances.delete(id);
    else instances.set(id, pattern);
    for (const each of instances.keys()) if (this.#isGone(each)) instances.delete(each);
    if (instances.size === 0) this.#templates.delete(database);
    else this.#templates.set(database, instances);
  }

  /** Returns the databases that running instances use as the template of `database`. */
  templatesOf(database: string): readonly string[] {
    return [...this.#templates].flatMap(([template, instances]) => {
      const isFollowed = [...instances].some(([id, pattern]) => {
        return !this.#isGone(id) && matchesDatabase(pattern, database);
      });
      return isFollowed && template !== database ? template : [];
    });
  }

  #isGone(id: string): boolean {
    return this.#silentMs(id) > LIMITS.schemaLeaseMs;
  }

  forget(database: string): void {
    for (const names of this.#databases.values()) names.delete(database);
    this.#templates.delete(database);
    this.statements.forget(database);
  }

  leave(database: string, id: string): void {
    this.statements.leave(database, id);
    this.setTemplate(database, id, undefined);
  }
}

/** Whether the rights cover every database in which the statements of an origin may have run. */
function covers(rights: Rights, { database, pattern = database }: Origin): boolean {
  return coversDatabase(rights, database) && coversDatabase(rights, pattern);
}
