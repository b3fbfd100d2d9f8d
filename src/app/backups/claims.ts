import type { BatchStatement, Database, ResultSet } from '../../client/index.ts';
import { NOW_MS } from '../../common/sql/index.ts';

/**
 * Internal database that records which member makes which backup; it is not backed up. The leading underscore keeps
 * likely database names from being a prefix of it: C dqlite up to 1.15.0 mistakes `quorate` for `quorate-backups`.
 */
export const CLAIMS_DATABASE = '_quorate-backups';
const CALL_MS = 10_000;
/** Number of rows kept in the table `backup`. Rows are pruned by order, not by age, because clocks can jump. */
const KEPT = 1_000;

/** Statements that create the missing tables and, once, a random name for the cluster. */
const TABLES = [
  'create table if not exists cluster (only_one integer primary key check (only_one = 1), name text not null)',
  `create table if not exists backup (
    number integer primary key,
    period_ms integer not null unique,
    node text not null,
    address text not null,
    beat integer not null,
    state text not null check (state in ('running', 'done', 'failed')),
    name text not null default '',
    problem text not null default ''
  )`,
  // Mount point of the disk on which a member keeps backups.
  'create table if not exists mount (node text primary key, place text not null, point text not null)',
  'insert or ignore into cluster values (1, lower(hex(randomblob(5))))',
];
/** Frees future periods that were marked as done while a clock ran ahead, so that they get a backup when they come. */
const FREE = `update backup set period_ms = -number where state = 'done' and period_ms > ${NOW_MS}`;
/**
 * SQL condition for a running claim that this node may take over: its own (?2) from before a restart, or the stale
 * claim of node ?4 if that claim's heartbeat counter is still ?5.
 */
const IS_FREE = '(node = ?2 or (node = ?4 and beat = ?5))';
/**
 * Returns SQL that claims a schedule period whose backup is missing or has failed. It does nothing while the backup of
 * another period is still running. `why` is an SQL expression for the column `problem`, and is kept after success.
 */
const take = (why: string, condition: string): string => `
  insert into backup (period_ms, node, address, beat, state, problem)
  select ?1, ?2, ?3, 0, 'running', ${why}
  where not exists (select 1 from backup where state = 'running' and period_ms <> ?1 and not ${IS_FREE}) and ${condition}
  on conflict (period_ms) do update set node = ?2, address = ?3, beat = beat + 1, state = 'running', problem = excluded.problem
  where state = 'failed' or (state = 'running' and ${IS_FREE})`;
const TAKE = take("''", 'true');
/**
 * Claims an unscheduled backup, which replaces a lost backup log, if ?6 is still the name of the newest backup. Such
 * backups push out scheduled ones, so at most a quarter of the newest ?7 backups may be unscheduled.
 */
const TAKE_BESIDES = take(
  "'the log beside ' || ?6 || ' did not go on'",
  `?6 = (select name from backup where state = 'done' order by number desc limit 1)
  and (
    select count(*) from (select problem from backup where state = 'done' order by number desc limit ?7) where problem <> ''
  ) < max(1, ?7 / 4)`,
);
/** After a takeover, marks the previous holder's claim as failed, so that this holder notices. */
const OVERTAKE = `
  update backup set state = 'failed', problem = 'taken over' where state = 'running' and period_ms <> ?1
  and exists (select 1 from backup where period_ms = ?1 and node = ?2 and state = 'running')`;
/** Selects the claim for the period or, if there is none, a running claim that blocks this node. */
const CLAIM = `
  select node, address, beat, state from backup
  order by period_ms = ?1 desc, state = 'running' desc, number desc limit 1`;
const LAST = `select name, node, address, period_ms from backup where state = 'done' order by number desc limit 1`;
const PRUNE = `delete from backup where number <= (select max(number) from backup) - ${KEPT}`;

/** A member's claim to make a backup: a row of the table `backup`. */
export interface Claim {
  /** Id of the member that makes or made the backup. */
  readonly node: string;
  readonly address: string;
  /** Counter that grows while the backup is being made. */
  readonly beat: number;
  readonly state: 'running' | 'done' | 'failed';
}

/** The newest finished backup of any member. */
export interface LastBackup {
  readonly name: string;
  /** Id of the member that made the backup, and its address at that time. */
  readonly node: string;
  readonly address: string;
  readonly period: number;
}

export interface Taken {
  /** Whether this node is to make the backup now. */
  readonly isOurs: boolean;
  readonly claim: Claim;
  /** The cluster's name, as used in backup names. */
  readonly cluster: string;
  readonly last: LastBackup | undefined;
  /** Log index of this claim; 0 if the leader does not report indexes. */
  readonly index: number;
}

/**
 * Decides which member makes the backup of each schedule period. Claims are rows in a replicated database, so only one
 * member can hold a claim, even across leader changes. Methods throw the errors of a write, such as TIMEOUT without a
 * leader.
 *
 * Claims do not use `Database.lock`, because leaders of release 1 refuse its tables (RESERVED_TABLE), and backups must
 * go on under them.
 */
export class Claims {
  readonly #database: Database;
  readonly #node: string;
  readonly #address: string;

  constructor(database: Database, node: string, address: string) {
    this.#database = database;
    this.#node = node;
    this.#address = address;
  }

  /**
   * Returns the start of the present period, and the present time, both in ms since 1970. Only the leader's clock counts,
   * so that members with different clocks agree.
   */
  async period(
    everyMs: number,
    signal: AbortSignal,
  ): Promise<{ readonly began: number; readonly now: number }> {
    const sql = `select ${NOW_MS} / ?1 * ?1 as began, ${NOW_MS} as now`;
    const [result] = await this.#batch([[sql, [everyMs]]], signal);
    const [row] = result.rows;
    return { began: Number(row.began), now: Number(row.now) };
  }

  /**
   * Claims the backup of a schedule period for this member, unless another member has it. `stale` is a claim whose
   * heartbeats have stopped, which may be taken over. `besides` is given only for an unscheduled backup: the name of
   * the newest backup, and the number of backups that are kept.
   */
  async take(
    periodMs: number,
    stale: Claim | undefined,
    signal: AbortSignal,
    besides?: readonly [newest: string, keep: number],
  ): Promise<Taken> {
    const owner = [stale?.node ?? '', stale?.beat ?? -1];
    const values = [periodMs, this.#node, this.#address, ...owner, ...(besides ?? [])];
    const statements: BatchStatement[] = [
      ...TABLES,
      FREE,
      [besides === undefined ? TAKE : TAKE_BESIDES, values],
      [OVERTAKE, [periodMs, this.#node]],
      PRUNE,
      [CLAIM, [periodMs]],
      'select name from cluster',
      LAST,
    ];
    const results = await this.#batch(statements, signal);
    const [taken, , , claims, clusters, lasts] = results.slice(TABLES.length + 1);
    const [{ node, address, beat, state }] = claims.rows;
    return {
      isOurs: taken.rowsAffected === 1,
      claim: {
        node: String(node),
        address: String(address),
        beat: Number(beat),
        state: state === 'done' || state === 'failed' ? state : 'running',
      },
      cluster: String(clusters.rows[0].name),
      last: lastOf(lasts),
      index: Math.max(...results.map(({ index }) => index)),
    };
  }

  async last(signal: AbortSignal): Promise<LastBackup | undefined> {
    const results = await this.#batch([...TABLES, LAST], signal);
    return lastOf(results[TABLES.length]);
  }

  /** Returns the mount point that `noteMount` last stored for this node; undefined if none is stored for `place`. */
  async mountOf(place: string, signal: AbortSignal): Promise<string | undefined> {
    const sql = 'select point from mount where node = ? and place = ?';
    const [{ rows }] = await this.#batch([[sql, [this.#node, place]]], signal);
    return rows.length === 0 ? undefined : String(rows[0].point);
  }

  async noteMount(place: string, point: string, signal: AbortSignal): Promise<void> {
    const sql = `insert into mount values (?1, ?2, ?3) on conflict do update set place = ?2, point = ?3 where place <> ?2 or point <> ?3`;
    await this.#batch([[sql, [this.#node, place, point]]], signal);
  }

  /** Reports that this node still makes the backup. Returns false if another member has taken over. */
  async beat(periodMs: number): Promise<boolean> {
    return await this.#update('beat = beat + 1', [], periodMs);
  }

  async done(periodMs: number, name: string): Promise<void> {
    await this.#update("state = 'done', name = ?", [name], periodMs);
  }

  async failed(periodMs: number, problem: string, timeoutMs: number): Promise<void> {
    await this.#update("state = 'failed', problem = ?", [problem], periodMs, timeoutMs);
  }

  /**
   * Sends even reads as writes, so that the leader runs them. Otherwise this member might answer a read with its own
   * clock, or from stale data, because a C dqlite leader cannot give it a read index.
   */
  #batch(statements: readonly BatchStatement[], signal: AbortSignal): Promise<ResultSet[]> {
    return this.#database.batch(statements, 'write', { timeoutMs: CALL_MS, signal });
  }

  async #update(
    set: string,
    values: readonly string[],
    periodMs: number,
    timeoutMs = CALL_MS,
  ): Promise<boolean> {
    const { rowsAffected } = await this.#database.execute(
      `update backup set ${set} where period_ms = ? and node = ? and state = 'running'`,
      [...values, periodMs, this.#node],
      { timeoutMs },
    );
    return rowsAffected === 1;
  }
}

/** Returns the period of the extra backup that is made when the log is lost. All members compute the same value. */
export function besidesPeriod({ period }: LastBackup): number {
  return period + 1;
}

function lastOf({ rows: [row] }: ResultSet): LastBackup | undefined {
  if (row === undefined) return undefined;
  const [name, node, address] = [row.name, row.node, row.address].map(String);
  return { name, node, address, period: Number(row.period_ms) };
}
