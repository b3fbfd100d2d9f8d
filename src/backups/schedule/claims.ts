import type { BatchStatement, Database, ResultSet } from '../../client/index.ts';
import { NOW_MS } from '../../common/sql/index.ts';
import type { BackupSchedule } from '../options.ts';
import { DEFAULT_KEEP } from './default-keep.ts';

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
  // This table records for each member where the disk with its backups is mounted.
  'create table if not exists mount (node text primary key, place text not null, point text not null)',
  // `quorate recover` finds the backups by this table.
  'create table if not exists destination (node text primary key, place text not null, endpoint text, region text)',
  // Each member's setting of `keep`, which the others respect.
  'create table if not exists retention (node text primary key, keep text not null)',
  'insert or ignore into cluster values (1, lower(hex(randomblob(5))))',
];
/**
 * SQL that reopens future backup times, which a clock running ahead has marked as done, so they are not skipped.
 * The new keys are far apart, because extra backups count on from them.
 */
const FREE = `update backup set period_ms = -number * 100000 where state = 'done' and period_ms > ${NOW_MS}`;
/**
 * SQL condition for an unfinished backup that this node (id ?2) may take over: one that it began before a restart, or
 * one of node ?4 whose heartbeat counter is still stuck at ?5.
 */
const IS_FREE = '(node = ?2 or (node = ?4 and beat = ?5))';
/**
 * Returns SQL that reserves a scheduled backup for this node, unless that backup is done or a live member is making any
 * backup. `why` is an SQL expression that says why an unscheduled backup is needed, stored in the column `problem`.
 * A row that is taken again becomes the last one, since a clock that was set back can return to an old period.
 * Heartbeats count on from all earlier claims, so that a member's next claim cannot pass for a stuck one.
 */
const take = (why: string, condition: string): string => `
  insert into backup (period_ms, node, address, beat, state, problem)
  select ?1, ?2, ?3, (select coalesce(max(beat) + 1, 0) from backup), 'running', ${why}
  where not exists (select 1 from backup where state = 'running' and period_ms <> ?1 and not ${IS_FREE}) and ${condition}
  on conflict (period_ms) do update set node = ?2, address = ?3, beat = excluded.beat, state = 'running', problem = excluded.problem,
    number = (select max(number) + (max(number) > backup.number) from backup as others)
  where state = 'failed' or (state = 'running' and ${IS_FREE})`;
const TAKE = take("''", 'true');
/** SQL that reserves an extra backup, needed when copying the Raft log into the newest backup (?6) has broken off. */
const TAKE_EXTRA = take(
  "'the log beside ' || ?6 || ' did not go on'",
  "?6 = (select name from backup where state = 'done' order by number desc limit 1)",
);
/** SQL that marks other unfinished backups as failed once this node has taken over, so that their makers stop. */
const TAKE_OVER = `
  update backup set state = 'failed', problem = 'taken over' where state = 'running' and period_ms <> ?1
  and exists (select 1 from backup where period_ms = ?1 and node = ?2 and state = 'running')`;
/** Selects the row of the backup scheduled for ?1 or, if there is none, of the unfinished backup that delays it. */
const CLAIM = `
  select node, address, beat, state from backup
  order by period_ms = ?1 desc, state = 'running' desc, number desc limit 1`;
export const LAST = `select name, node, address, period_ms from backup where state = 'done' order by number desc limit 1`;
const RECORD_DESTINATION = `
  insert into destination values (?1, ?2, ?3, ?4) on conflict (node) do update set place = ?2, endpoint = ?3, region = ?4
  where (place, endpoint, region) is not (?2, ?3, ?4)`;
const RECORD_KEEP =
  'insert into retention values (?1, ?2) on conflict (node) do update set keep = ?2 where keep <> ?2';
const KEEPS = 'select node, keep from retention';
/** Statements that always make a log entry. */
const PROBE = [
  'create table if not exists probe (only_one integer primary key, count integer not null)',
  'insert into probe values (1, 1) on conflict (only_one) do update set count = count + 1',
];
export const CLUSTER_NAME = 'select name from cluster';
const PRUNE = `delete from backup where number <= (select max(number) from backup) - ${KEPT}`;

/** A member's claim to make a backup: a row of the table `backup`. */
export interface Claim {
  /** Id of the member that makes or made the backup. */
  readonly node: string;
  readonly address: string;
  /** Heartbeat counter, which the member increments every few seconds while it makes the backup. */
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

export interface ClaimResult {
  /** True if this node has won the right to make the backup that it asked for, and must make it now. */
  readonly isOurs: boolean;
  /** Key of the backup that this node asked for: the start of its schedule period, in ms since 1970. */
  readonly period: number;
  readonly claim: Claim;
  /** The cluster's name, as used in backup names. */
  readonly cluster: string;
  readonly last: LastBackup | undefined;
  /** Raft log index of the write with which this node asked to make the backup; 0 if the leader reports no index. */
  readonly index: number;
}

/**
 * Decides which member makes each scheduled backup. A member claims a backup by writing a row to a replicated database,
 * so only one can succeed, even across leader changes. Methods throw the errors of a write, such as TIMEOUT.
 *
 * The rows are stored, and members of two releases share them during an upgrade, so their form must not change.
 */
export class Claims {
  readonly #database: Database;
  readonly #node: string;
  readonly #address: string;
  #hasTables = false;
  #keeps: ReadonlyMap<string, string> = new Map();

  constructor(database: Database, node: string, address: string) {
    this.#database = database;
    this.#node = node;
    this.#address = address;
  }

  /** Each node's setting of `keep`, by its id. It is read together with the newest backup, by `take` and `state`. */
  get keeps(): ReadonlyMap<string, string> {
    return this.#keeps;
  }

  /**
   * Returns the start of the current backup interval and the current time, both in ms since 1970. Both come from the
   * leader's clock, so that members with different clocks agree.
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
   * Reserves the backup scheduled for `periodMs` for this member, unless another member has it. `stale` is another
   * member's reservation whose heartbeats have stopped, and may be taken over. `lostIn` requests an extra backup
   * if the backup of that name is still the newest.
   */
  async take(
    periodMs: number,
    stale: Claim | undefined,
    signal: AbortSignal,
    lostIn?: string,
  ): Promise<ClaimResult> {
    const owner = [stale?.node ?? '', stale?.beat ?? -1];
    const values = [periodMs, this.#node, this.#address, ...owner, ...(lostIn ? [lostIn] : [])];
    const statements: BatchStatement[] = [
      ...TABLES,
      FREE,
      [lostIn ? TAKE_EXTRA : TAKE, values],
      [TAKE_OVER, [periodMs, this.#node]],
      PRUNE,
      [CLAIM, [periodMs]],
      CLUSTER_NAME,
      LAST,
      KEEPS,
    ];
    const results = await this.#batch(statements, signal);
    const [taken, , , claims, clusters, lasts, keeps] = results.slice(TABLES.length + 1);
    this.#keeps = keepsOf(keeps);
    const [{ node, address, beat, state }] = claims.rows;
    return {
      isOurs: taken.rowsAffected === 1,
      period: periodMs,
      claim: {
        node: String(node),
        address: String(address),
        beat: Number(beat),
        state: state === 'done' || state === 'failed' ? state : 'running',
      },
      cluster: String(clusters.rows[0].name),
      last: lastOf(lasts),
      index: indexOf(results),
    };
  }

  /** Returns the newest backup, and how far the leader's log has come. */
  async state(signal: AbortSignal): Promise<Pick<ClaimResult, 'last' | 'index'>> {
    // This is called every few seconds, so the tables are created only at first and after an error.
    const tables = this.#hasTables ? [] : TABLES;
    this.#hasTables = false;
    const results = await this.#batch([...tables, LAST, KEEPS], signal);
    this.#hasTables = true;
    const [lasts, keeps] = results.slice(tables.length);
    this.#keeps = keepsOf(keeps);
    return { last: lastOf(lasts), index: indexOf(results) };
  }

  /** Whether the cluster's log is known to have had no entry `index` before this call. A C leader reports no indexes. */
  async endsBefore(index: number, signal: AbortSignal): Promise<boolean> {
    const reported = (await this.state(signal)).index;
    if (reported === 0 || reported >= index) return false;
    // Only a new entry is sure to follow all others, including those that change no database.
    const written = await this.appendEntry(signal);
    return written > 0 && written <= index;
  }

  /** Adds an entry to the log, and returns its index. */
  async appendEntry(signal: AbortSignal): Promise<number> {
    return indexOf(await this.#batch(PROBE, signal));
  }

  /** Returns the name of the line to which the next backup belongs. */
  async line(signal: AbortSignal): Promise<string> {
    const [{ rows }] = await this.#batch([CLUSTER_NAME], signal);
    return String(rows[0].name);
  }

  /** Gives the following backups the name of a new line, unless another member has done so. Returns their name. */
  async beginLine(abandoned: string, name: string, signal: AbortSignal): Promise<string> {
    const sql = 'update cluster set name = ? where name = ?';
    const [, { rows }] = await this.#batch([[sql, [name, abandoned]], CLUSTER_NAME], signal);
    return String(rows[0].name);
  }

  /** Records where this member stores backups, and how many it keeps. */
  async recordSettings(
    place: string,
    { s3, keep = DEFAULT_KEEP }: Pick<BackupSchedule, 's3' | 'keep'>,
    signal: AbortSignal,
  ): Promise<void> {
    const values = [this.#node, place, s3?.endpoint ?? null, s3?.region ?? null];
    const records: BatchStatement[] = [
      [RECORD_DESTINATION, values],
      [RECORD_KEEP, [this.#node, String(keep)]],
    ];
    await this.#batch([...TABLES, ...records], signal);
  }

  /** Returns the mount point that this node last recorded for the backup directory `place`; undefined = none. */
  async mountOf(place: string, signal: AbortSignal): Promise<string | undefined> {
    const sql = 'select point from mount where node = ? and place = ?';
    const [{ rows }] = await this.#batch([[sql, [this.#node, place]]], signal);
    return rows.length === 0 ? undefined : String(rows[0].point);
  }

  async recordMount(place: string, point: string, signal: AbortSignal): Promise<void> {
    const sql = `insert into mount values (?1, ?2, ?3) on conflict do update set place = ?2, point = ?3 where place <> ?2 or point <> ?3`;
    await this.#batch([[sql, [this.#node, place, point]]], signal);
  }

  /** Reports that this node still makes the backup. Returns false if another member has taken over. */
  async beat(periodMs: number): Promise<boolean> {
    return await this.#update('beat = beat + 1', [], periodMs);
  }

  /** Does nothing if another member has taken over. */
  async done(periodMs: number, name: string): Promise<void> {
    await this.#update("state = 'done', name = ?", [name], periodMs);
  }

  async failed(periodMs: number, problem: string, timeoutMs: number): Promise<void> {
    await this.#update("state = 'failed', problem = ?", [problem], periodMs, timeoutMs);
  }

  /**
   * Runs statements as a write transaction even if they only read, so that the leader runs them. A local read would use
   * this member's clock, and could be stale under a C dqlite leader, which gives no read index.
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

/** Returns the key (`period_ms`) for an unscheduled backup: 1 ms after the last backup's, so all members agree. */
export function extraPeriod({ period }: LastBackup): number {
  return period + 1;
}

function indexOf(results: readonly ResultSet[]): number {
  return Math.max(...results.map(({ index }) => index));
}

function keepsOf({ rows }: ResultSet): ReadonlyMap<string, string> {
  return new Map(rows.map(({ node, keep }) => [String(node), String(keep)]));
}

function lastOf({ rows: [row] }: ResultSet): LastBackup | undefined {
  if (row === undefined) return undefined;
  const [name, node, address] = [row.name, row.node, row.address].map(String);
  return { name, node, address, period: Number(row.period_ms) };
}
