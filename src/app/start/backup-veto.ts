import { type BackupStorage, type EarlierBackup, earlierBackup } from '../../backups/index.ts';
import { type Logger, messageOf, Notice, shellCommand, termsOf } from '../../common/base/index.ts';
import { sleep, systemClock, timeLimit, unlessAborted } from '../../common/platform/index.ts';
import type { BackupSchedule, StartOptions } from '../options.ts';
import type { BootstrapVeto } from './peers.ts';
import { othersToJoin } from './start-plan.ts';

/** Time limit of one look at the backup destination, and the pause before the next, in ms. */
const SEARCH_MS = 30_000;
const RETRY_MS = 2_000;

/**
 * Objects to an empty cluster if the destination has any backup, and waits while the destination cannot be read. A host
 * that boots without its disks looks like a new one, and must not take writes beside the data that it has lost.
 */
export function backupVeto(
  storage: BackupStorage,
  schedule: BackupSchedule,
  options: StartOptions,
  log: Logger,
): BootstrapVeto {
  const addresses = [options.address, ...(options.join ?? [])];
  return async (ended) => {
    const signal = ended === undefined ? options.signal : abortedAfter(ended);
    const notice = new Notice(systemClock, log);
    for (;;) {
      const limit = timeLimit(SEARCH_MS, signal);
      try {
        const backup = await unlessAborted(earlierBackup(storage, addresses, limit), limit);
        return backup && refusal(backup, { ...schedule, to: storage.url }, options);
      } catch (error) {
        if (signal?.aborted === true) return 'the node was stopped before it had read its backups';
        notice.log(
          `waiting to create a cluster: ${options.dir} has no data, and it is unknown whether ${storage.url} has backups of it (${messageOf(error)}). ` +
            'Mount the disks, or repair the access to the backups. To create a new cluster without that access, start it once without the backup settings',
        );
        await sleep(systemClock, RETRY_MS, signal).catch(() => undefined);
      }
    }
  };
}

function abortedAfter(promise: Promise<unknown>): AbortSignal {
  const controller = new AbortController();
  void promise.then(() => controller.abort());
  return controller.signal;
}

function refusal(
  { name, problem, otherNode }: EarlierBackup,
  schedule: BackupSchedule,
  options: StartOptions,
): string {
  const found = `not creating an empty cluster: ${options.dir} has no data, but ${schedule.to} has`;
  const setting = termsOf(options).option('backup.to', '--backup-to');
  const survivors = survivorsAdvice(options);
  const restore =
    'Restore the backups only if the data of all other members is lost, or you have stopped them and renamed their data directories, ' +
    'since a restore beside them creates a second cluster. ' +
    `In that case, run this on ONE host, and then start all nodes again: ${restoreCommand(schedule, options)}`;
  if (otherNode !== undefined) {
    return (
      `${found} backups of the node at ${otherNode}, such as ${name}. ${survivors}` +
      `If that node belongs to another cluster, leave them there, and give this one a directory or prefix of its own in ${setting}. ` +
      restore
    );
  }
  const mountAdvice = 'If the data directory still exists, correct its path or mount its disk.';
  // A backup that cannot be read may be another cluster's, so moving it is not advised.
  const [evidence, freshStart] =
    problem === undefined
      ? [
          `backups that this node or its peers have taken, such as ${name}`,
          'move those backups away, or choose',
        ]
      : [
          `the backup ${name}, which may be from this node or its peers, and cannot be read (${problem})`,
          'choose',
        ];
  return (
    `${found} ${evidence}. ${survivors}${mountAdvice} ` +
    `To start anew without that data, ${freshStart} another destination in ${setting}. ${restore}`
  );
}

/** A node with peers has heard from all of them that they are empty. One without knows nothing of other members. */
function survivorsAdvice(options: StartOptions): string {
  if (othersToJoin(options).length > 0) return '';
  const peers = termsOf(options).setting('--peers');
  return `If other members of this node's cluster still have their data, start them, and start this node with ${peers} and the addresses of all nodes: it then copies their data. `;
}

function restoreCommand({ to, s3, encryptionKey }: BackupSchedule, options: StartOptions): string {
  const flags = Object.entries({
    '--dir': options.dir,
    '--address': options.address,
    '--key-file': options.encryptionKey && 'KEY-FILE',
    '--backup-key-file': encryptionKey && 'BACKUP-KEY-FILE',
    '--s3-endpoint': s3?.endpoint,
    '--s3-region': s3?.region,
  }).flatMap(([flag, value]) => (value === undefined ? [] : [flag, value]));
  return shellCommand`quorate restore ${flags} ${to}`;
}
