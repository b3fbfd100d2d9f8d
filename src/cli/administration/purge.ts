import {
  backupsHolding,
  clusterBackups,
  type HoldingBackup,
  openSource,
} from '../../backups/index.ts';
import { type Cluster, type PurgeResult, purgeDatabase } from '../../client/index.ts';
import { messageOf, namesText, printable } from '../../common/base/index.ts';
import { askAll, leaderOf } from '../../health/index.ts';
import type { ClusterDatabase } from '../../migrations/index.ts';
import { type CommandInput, s3Of } from '../../settings/index.ts';
import { type Connection, withDatabase } from '../connection-options.ts';
import { stoppable } from '../terminal/interrupt.ts';
import { withTlsOptions } from '../terminal/suggested-commands.ts';

/** A reason for waiting is printed once it has lasted this long, and again after `REPEAT_MS`. */
const NOTICE_DELAY_MS = 2_000;
const REPEAT_MS = 30_000;
const UNFINISHED = 'the purge is NOT complete. Run the same command again to resume it';

const HOLDS: Readonly<Record<HoldingBackup['holds'], string>> = {
  copy: 'contains the database',
  log: 'may contain the data in its archived log',
  unknown: 'is incomplete or unreadable, and may contain the data',
};

/** Runs `quorate delete --purge`, and resolves to its exit code. */
export function runPurge(
  input: CommandInput,
  connection: Connection,
  name: string,
  timeoutMs: number | undefined,
): Promise<number> {
  const report = waitReporter();
  let reasons: readonly string[] = [];
  const onWaiting = (newest: readonly string[]): void => {
    reasons = newest.map((reason) => withTlsOptions(reason, input));
    report(reasons);
  };
  const run = async (interrupt: AbortSignal): Promise<number> => {
    const late = timeoutMs === undefined ? undefined : AbortSignal.timeout(timeoutMs);
    const signal = late === undefined ? interrupt : AbortSignal.any([interrupt, late]);
    try {
      await withDatabase({ ...connection, database: name }, (database) =>
        purge(input, database, signal, onWaiting),
      );
      return 0;
    } catch (error) {
      if (late?.aborted !== true) throw error;
      for (const reason of reasons) console.error(printable(`quorate: ${reason}`));
      console.error(`quorate: --timeout has expired, and ${UNFINISHED}`);
      return 1;
    }
  };
  return stoppable(run, () => UNFINISHED);
}

/** Purges a database, and prints each step when it is done. */
async function purge(
  input: CommandInput,
  database: ClusterDatabase,
  signal: AbortSignal,
  onWaiting: (reasons: readonly string[]) => void,
): Promise<void> {
  const { name, cluster } = database;
  let isDeleted = false;
  const result = await purgeDatabase(database, cluster, {
    signal,
    onRevoked: (token) => printLine(`revoked the token ${token}`),
    onDeleted: () => {
      isDeleted = true;
      printLine(`deleted ${name}`);
    },
    onWaiting,
  });
  if (!isDeleted)
    printLine(
      `database ${name} did not exist: either it was deleted earlier, or the name is wrong`,
    );
  const members = result.members.map(({ address }) => address).sort();
  printLine(
    `purged: no member's data directory contains data of ${name} any more (${members.join(', ')})`,
  );
  for (const line of await replicaLines(cluster, result)) printLine(line);
  if (result.sharedTokens.length > 0) {
    printLine(
      `these tokens were not revoked, because they also give access to other databases: ${namesText(result.sharedTokens)}`,
    );
  }
  for (const line of await backupLines(cluster, name, result, input)) printLine(line);
}

function printLine(line: string): void {
  console.log(printable(line));
}

function waitReporter(): (reasons: readonly string[]) => void {
  let dueAt = new Map<string, number>();
  return (reasons) => {
    const now = performance.now();
    const next = new Map<string, number>();
    for (const reason of reasons) {
      // Members send a reason only as text. It stays the same while its details in parentheses change.
      const key = reason.replace(/\(.*\)/s, '');
      const due = dueAt.get(key) ?? now + NOTICE_DELAY_MS;
      if (now >= due) console.error(printable(`quorate: waiting: ${reason}`));
      next.set(key, now >= due ? now + REPEAT_MS : due);
    }
    dueAt = next;
  };
}

/** Says what remains on replicas, unless the leader reports that it has none. */
async function replicaLines(cluster: Cluster, { members }: PurgeResult): Promise<string[]> {
  const answers = await askAll(
    cluster,
    members.map(({ address }) => address),
  );
  const leader = leaderOf({ members, answers })?.state;
  if (leader !== undefined && leader.replicas === undefined) return [];
  const addresses = leader?.replicas?.map(({ address }) => address).sort();
  return [
    `replicas were not purged (${addresses?.join(', ') ?? 'if there are any'}): their files may keep the data until they restart, encrypted with a key that is only in their memory. ` +
      'A replica that is cut off may be missing from this list, and can return the data to local and session reads for up to a minute',
  ];
}

async function backupLines(
  cluster: Cluster,
  database: string,
  { index }: PurgeResult,
  input: CommandInput,
): Promise<string[]> {
  const backups = input.text('backups');
  const { reports, newest } = await clusterBackups(cluster);
  const destinations = new Set(
    backups === undefined ? reports.flatMap(({ place }) => place ?? []) : [backups],
  );
  if (destinations.size === 0) {
    return [
      'no member reports scheduled backups. Any earlier backups and dumps that you keep elsewhere still contain the deleted data',
    ];
  }
  const lines = [];
  for (const from of destinations) {
    try {
      const { storage } = await openSource(from, s3Of(input));
      // A directory of the same name on this machine may be another one than that of the members.
      if (backups === undefined && newest !== '' && (await storage.folder(newest)) === undefined) {
        throw new Error(`the newest backup, ${newest}, was not found there`);
      }
      const found = await backupsHolding(storage, { database, index, newest });
      lines.push(
        found.length === 0
          ? `no backup in ${from} contains the deleted database`
          : `the deleted data remains in these backups in ${from} until they are removed:`,
      );
      for (const { name, holds } of found) lines.push(`  ${name} ${HOLDS[holds]}`);
    } catch (error) {
      lines.push(
        `ALL earlier backups in ${from} may still contain the deleted data. They cannot be listed from this host: ${messageOf(error)}. Repeat the command on a host that can read them, or give their location with --backups`,
      );
    }
  }
  return lines;
}
