import {
  ignore,
  type Member,
  matchesDatabase,
  messageOf,
  pause,
  QuorateError,
  shellCommand,
} from '../../common/base/index.ts';
import { errorOfAllAttempts, invalidArgument } from '../call-errors.ts';
import { isTransient } from '../coordination/internal-tables.ts';
import { databaseHandleOf } from '../handles/access.ts';
import type { CallOptions, Cluster, Database } from '../types/index.ts';
import { ClusterHandle } from './cluster-handle.ts';

/** A revoked token may go on writing for this long, and would create the database again. */
const REVOKE_MS = 1_000;
const POLL_MS = 250;
const MEMBER_MS = 5_000;
/** Another member takes over the log of the backups within half a minute. A purge does not wait for ever if none does. */
const BACKUP_LOG_MS = 60_000;

export interface PurgeOptions {
  readonly signal?: AbortSignal | undefined;
  /** Called as soon as each step is done, because a repeated purge would not report the step again. */
  readonly onRevoked?: (token: string) => void;
  readonly onDeleted?: () => void;
  /** Called repeatedly with what the purge is waiting for. */
  readonly onWaiting?: (reasons: readonly string[]) => void;
}

export interface PurgeResult {
  /** The members whose directories are known to be free of the data. */
  readonly members: readonly Member[];
  /** Names of the tokens that still open the database's name, because their pattern also covers other databases. */
  readonly sharedTokens: readonly string[];
  /** A log index at which the database had been deleted. */
  readonly index: number;
}

/**
 * Revokes the tokens of a database, deletes it, and waits until every member has confirmed that its directory no longer
 * holds the data (M28). Each step may have been done before, so a call that was interrupted can be repeated.
 *
 * Throws NOT_SUPPORTED if a member cannot purge, and DATABASE_EXISTS if a client has created the database again.
 */
export async function purgeDatabase(
  database: Database,
  cluster: Cluster,
  options: PurgeOptions = {},
): Promise<PurgeResult> {
  if (!(cluster instanceof ClusterHandle))
    throw invalidArgument('expected a Quorate cluster: pass node.cluster or db.cluster');
  return await new Purge(database, cluster, options).run();
}

class Purge {
  readonly #database: Database;
  readonly #cluster: ClusterHandle;
  readonly #options: PurgeOptions;
  readonly #call: CallOptions;

  constructor(database: Database, cluster: ClusterHandle, options: PurgeOptions) {
    this.#database = database;
    this.#cluster = cluster;
    this.#options = options;
    this.#call = { signal: options.signal };
  }

  async run(): Promise<PurgeResult> {
    await this.#askAll(await this.#members(), 'nothing was changed', async ({ address }, call) => {
      await this.#cluster.requireScrub(address, call);
      return '';
    });
    const sharedTokens = await this.#revokeTokens();
    await this.#delete();
    const index = await this.#retry(() => this.#cluster.readIndex(this.#call));
    await this.#awaitBackupLog();
    const members = await this.#scrubAll(index);
    await this.#requireAbsent();
    return { members, sharedTokens, index };
  }

  async #revokeTokens(): Promise<string[]> {
    const { tokens } = this.#cluster;
    const all = await this.#retry(() => tokens.list(this.#call));
    const opening = all.filter(({ databases }) => matchesDatabase(databases, this.#database.name));
    const own = opening.filter(({ databases }) => databases === this.#database.name);
    for (const { name } of own) {
      await this.#retry(() => tokens.remove(name, this.#call).catch(ignore('TOKEN_NOT_FOUND')));
      this.#options.onRevoked?.(name);
    }
    if (own.length > 0) await this.#pause(REVOKE_MS);
    return opening.filter((token) => !own.includes(token)).map(({ name }) => name);
  }

  async #delete(): Promise<void> {
    if (!(await this.#exists())) return;
    await this.#retry(() =>
      this.#database.deleteDatabase(this.#call).catch(ignore('DATABASE_NOT_FOUND')),
    );
    this.#options.onDeleted?.();
    await this.#requireAbsent();
  }

  async #exists(): Promise<boolean> {
    const sql = 'select page_count as pages from pragma_page_count';
    const call = { ...this.#call, consistency: 'linearizable' } as const;
    const [found] = await this.#retry(() => this.#database.query(sql, [], call));
    return Number(found?.pages) !== 0;
  }

  async #requireAbsent(): Promise<void> {
    if (!(await this.#exists())) return;
    const message = `a client has created the database ${this.#database.name} again by writing to it: stop that client, and repeat the purge`;
    throw new QuorateError('DATABASE_EXISTS', message);
  }

  /**
   * A member keeps the entries that it is copying to the backups. While no member copies, as after a failure or a
   * restart, a scrub would remove them everywhere, and no database could be restored past that gap.
   */
  async #awaitBackupLog(): Promise<void> {
    const { clock } = databaseHandleOf(this.#database).context;
    const until = clock.now() + BACKUP_LOG_MS;
    while (clock.now() < until && (await this.#isBackupLogInterrupted())) {
      this.#options.onWaiting?.(['no member is archiving the log to the backup destination yet']);
      await this.#pause(POLL_MS);
    }
  }

  /** False if a member reports a problem with the backups, since waiting would not solve that. */
  async #isBackupLogInterrupted(): Promise<boolean> {
    const call = { ...this.#call, timeoutMs: MEMBER_MS };
    const asking = (await this.#members()).map(({ address }) =>
      this.#cluster.status(address, call).catch(() => undefined),
    );
    const reports = (await Promise.all(asking)).flatMap((status) => status?.backup ?? []);
    return (
      reports.some(({ keepsLog }) => keepsLog === true) &&
      reports.every(({ loggedTo, problem }) => loggedTo === undefined && problem === '')
    );
  }

  /**
   * Asks all members until they are done twice in a row. A member that joined or was promoted during one round may have
   * been sent old data by a leader that finished only later in that round.
   */
  async #scrubAll(index: number): Promise<readonly Member[]> {
    for (let cleanRounds = 0; ;) {
      const members = await this.#members();
      const reasons = await this.#askAll(
        members,
        'the database is deleted, but that member may still hold its data',
        (member, call) => this.#cluster.scrub(member, index, call),
      );
      cleanRounds = reasons.length === 0 ? cleanRounds + 1 : 0;
      if (cleanRounds === 2) return members;
      if (reasons.length > 0) this.#options.onWaiting?.(reasons);
      await this.#pause(POLL_MS);
    }
  }

  /** Returns why members are not done. Only a member's own answer counts as done. `state` ends a refusal's message. */
  async #askAll(
    members: readonly Member[],
    state: string,
    ask: (member: Member, call: CallOptions) => Promise<string>,
  ): Promise<string[]> {
    const servers = members.map(({ address }) => address).join();
    const reasonOf = async (member: Member): Promise<string[]> => {
      const { id, address, role } = member;
      try {
        const obstacle = await ask(member, { ...this.#call, timeoutMs: MEMBER_MS });
        const remedy =
          role === 'spare'
            ? `. This member is a spare, so it receives no new data: run ${shellCommand`quorate cluster assign ${String(id)} stand-by -s ${servers}`}, or remove the member and destroy its data directory`
            : '';
        return obstacle === '' ? [] : [`${address} ${obstacle}${remedy}`];
      } catch (error) {
        if (!(error instanceof QuorateError) || error.code === 'ABORTED') throw error;
        if (error.code !== 'NOT_SUPPORTED') {
          return [
            `${address} does not answer (${error.message}). Start it, or remove it from the cluster and destroy its data directory`,
          ];
        }
        const message = `${error.message}, so it cannot purge its data directory: upgrade it, or remove it from the cluster; ${state}`;
        throw new QuorateError('NOT_SUPPORTED', message, { cause: error });
      }
    };
    return (await Promise.all(members.map(reasonOf))).flat();
  }

  #members(): Promise<readonly Member[]> {
    return this.#retry(() => this.#cluster.members(this.#call));
  }

  /** Repeats a call, which must be idempotent, while it fails for a passing reason such as an election. */
  async #retry<T>(call: () => Promise<T>): Promise<T> {
    let inDoubt: QuorateError | undefined;
    for (;;) {
      try {
        return await call();
      } catch (error) {
        if (!(error instanceof QuorateError)) throw error;
        if (!isTransient(error)) throw inDoubt ? errorOfAllAttempts(error, inDoubt) : error;
        if (error.outcome === 'unknown') inDoubt ??= error;
        this.#options.onWaiting?.([`the cluster does not answer (${messageOf(error)})`]);
        await this.#pause(POLL_MS);
      }
    }
  }

  async #pause(delayMs: number): Promise<void> {
    await pause(databaseHandleOf(this.#database).context.clock, delayMs);
    if (this.#options.signal?.aborted) throw new QuorateError('ABORTED', 'the purge was aborted');
  }
}
