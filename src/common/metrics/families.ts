import type { Metrics } from './exposition.ts';
import type { NodeMeasurements } from './public.ts';

/** Number of databases that get their own time series. The largest databases are chosen. */
export const DATABASES_SHOWN = 100;
/** Error codes used in alerts. Their counters are exported from 0, or Prometheus would miss the first increase. */
const ALERTED = {
  DISK_FULL: 0,
  OUTCOME_UNKNOWN: 0,
  OVERLOADED: 0,
  TIMEOUT: 0,
  WRITE_QUEUE_TIMEOUT: 0,
};
const STATES = ['running', 'starting', 'busy', 'stopped'] as const;

/** Returns a node's measurements as Prometheus metrics. */
export function nodeMetrics(measured: NodeMeasurements): Metrics {
  const parts = [ofNode, ofRaft, ofRequests, ofLog, ofData, ofBackups, ofWork];
  return Object.fromEntries(parts.flatMap((part) => Object.entries(part(measured))));
}

function seconds(ms: number | undefined): number | undefined {
  return ms === undefined ? undefined : ms / 1_000;
}

function ofNode(measured: NodeMeasurements): Metrics {
  const { version, address, state, startedAt, certificateEndsAt, logged, memory } = measured;
  const { encryptionKeyId = '' } = measured;
  return {
    quorate_info: [
      'Version and address of the node.',
      [{ labels: { version, address }, value: 1 }],
    ],
    quorate_state: [
      '1 for the current state of the node. busy: it does not answer, and the other metrics are its last ones.',
      STATES.map((each) => ({ labels: { state: each }, value: each === state ? 1 : 0 })),
    ],
    quorate_start_time_seconds: ['Start of the node, in seconds since 1970.', startedAt / 1_000],
    quorate_certificate_expiry_time_seconds: [
      'End of the certificate of the node, in seconds since 1970.',
      seconds(certificateEndsAt),
    ],
    quorate_encrypted: [
      '1 if the data directory is encrypted. The label key_id identifies the key.',
      [{ labels: { key_id: encryptionKeyId }, value: encryptionKeyId === '' ? 0 : 1 }],
    ],
    quorate_log_messages_total: [
      'Messages in the log of the node, by level.',
      Object.entries(logged).map(([level, value]) => ({ labels: { level }, value })),
    ],
    quorate_timer_delay_seconds: ['Delay of timers on the consensus thread.', measured.timerDelay],
    process_resident_memory_bytes: ['Memory of the whole process.', memory.residentBytes],
  };
}

function ofRaft({ raft }: NodeMeasurements): Metrics {
  const others = raft?.members.filter(({ lag }) => lag !== undefined) ?? [];
  const labels = ({ id, address }: { id: string; address: string }) => ({ member: id, address });
  return {
    quorate_is_leader: ['1 on the leader.', raft && raft.role === 'leader'],
    quorate_has_leader: ['1 if the node knows a leader.', raft && !!raft.leader],
    quorate_is_member: ['0: the node is not a member of a cluster.', raft && !!raft.memberRole],
    quorate_is_voter: ['1 on voters.', raft && raft.memberRole === 'voter'],
    quorate_quarantined: ['1: the node may have lost data, and has no vote.', raft?.quarantined],
    quorate_voters: [
      'Number of voters that this node knows.',
      raft?.members.filter(({ role }) => role === 'voter').length,
    ],
    quorate_raft_term: ['Raft term, which grows with each election.', raft?.term],
    quorate_raft_last_index: ['Last entry of the log.', raft?.lastIndex],
    quorate_raft_commit_index: ['Last committed entry.', raft?.commit],
    quorate_raft_applied_index: ['Last applied entry.', raft?.applied],
    quorate_raft_snapshot_index: ['Entry of the newest snapshot.', raft?.snapshotIndex],
    quorate_checkpoint_index: [
      'Entry from which a start applies the log; 0: it begins with the newest snapshot.',
      raft?.checkpointIndex,
    ],
    quorate_elections_won_total: ['Elections that this node won.', raft?.elections],
    quorate_member_lag_entries: [
      'On the leader: log entries that a member lacks.',
      others.map((each) => ({ labels: labels(each), value: each.lag ?? 0 })),
    ],
    quorate_member_reachable: [
      'On the leader: 0 for a silent member. Without spares.',
      others
        .filter(({ role }) => role !== 'spare')
        .map((each) => ({ labels: labels(each), value: each.replication === 'silent' ? 0 : 1 })),
    ],
  };
}

function ofRequests({ requests }: NodeMeasurements): Metrics {
  const failures = { ...ALERTED, ...requests.failures };
  return {
    quorate_commit_duration_seconds: [
      'Duration of requests that changed data, until a majority had the change. On the leader.',
      requests.commits,
    ],
    quorate_read_duration_seconds: [
      'Duration of requests that changed nothing, outside transactions.',
      requests.reads,
    ],
    quorate_request_failures_total: [
      'Requests that failed, by error code.',
      Object.entries(failures).map(([code, value]) => ({ labels: { code }, value })),
    ],
    quorate_waiting_writers: ['Writers that wait.', requests.waitingWriters],
  };
}

function ofLog({ log }: NodeMeasurements): Metrics {
  return {
    quorate_log_bytes: ['Log and snapshots on the disk.', log?.bytes],
    quorate_disk_full: ['1: no writes are stored.', log && log.state === 'full'],
    quorate_disk_free_bytes: ['Free disk space of the node.', log?.freeBytes],
    quorate_disk_bytes: ['Size of that disk.', log?.diskBytes],
    quorate_log_syncs_total: ['Syncs of the log to the disk.', log?.syncs],
    quorate_log_entries_written_total: ['Entries written.', log?.entriesWritten],
    quorate_log_written_bytes_total: ['Bytes written to the log.', log?.writtenBytes],
    quorate_log_write_duration_seconds: [
      'Duration of log writes, until the entries were durable.',
      log?.writes,
    ],
    quorate_snapshots_taken_total: ['Snapshots taken.', log?.snapshotsTaken],
    quorate_snapshots_received_total: [
      'Snapshots received from a leader.',
      log?.snapshotsInstalled,
    ],
  };
}

function ofData(measured: NodeMeasurements): Metrics {
  const { databases } = measured;
  const isKnown = measured.state !== 'starting';
  const memory = isKnown ? measured.memory : undefined;
  const shown = databases.toSorted((a, b) => b.bytes - a.bytes).slice(0, DATABASES_SHOWN);
  const bytes = databases.reduce((sum, each) => sum + each.bytes, 0);
  return {
    quorate_databases: ['Number of databases.', isKnown ? databases.length : undefined],
    quorate_data_bytes: ['Size of all databases.', isKnown ? bytes : undefined],
    quorate_database_bytes: [
      `Size of a database; of the ${DATABASES_SHOWN} largest.`,
      shown.map(({ name, bytes: value }) => ({ labels: { database: name }, value })),
    ],
    quorate_database_transactions_total: [
      `Transactions that this node ran as leader; of the ${DATABASES_SHOWN} largest databases.`,
      shown.map(({ name, transactions: value }) => ({ labels: { database: name }, value })),
    ],
    quorate_page_memory_bytes: ['Memory for pages of databases.', memory?.pageBytes],
    quorate_page_memory_free_bytes: ['Free part of the memory for pages.', memory?.pageBytesFree],
    quorate_pages_read_total: [
      'Pages that were read from the disk, because they were not in memory.',
      memory?.pagesRead,
    ],
    quorate_sqlite_memory_bytes: [
      'Memory of the SQLite instance that writes.',
      memory?.sqliteBytes,
    ],
  };
}

function ofBackups({ backup }: NodeMeasurements): Metrics {
  // The name of a backup begins with its time: 2026-12-20T140007Z-…
  const [, day, hour, minute, second] =
    /^(.{10}T)(\d\d)(\d\d)(\d\dZ)/.exec(backup?.last ?? '') ?? [];
  const lastAt = day === undefined ? undefined : Date.parse(`${day}${hour}:${minute}:${second}`);
  return {
    quorate_last_backup_time_seconds: [
      'Time of the newest scheduled backup, in seconds since 1970.',
      seconds(lastAt),
    ],
    quorate_backup_log_time_seconds: [
      'The log beside the newest backup has everything committed before this time, in seconds since 1970.',
      seconds(backup?.loggedTo),
    ],
    quorate_backup_failing: [
      '1: this node could not make a scheduled backup, or write the log beside it.',
      backup && backup.problem !== '',
    ],
    quorate_backup_damaged_databases: [
      'Number of databases that fail their integrity check in the newest backup.',
      backup && (backup.damaged?.length ?? 0),
    ],
  };
}

function ofWork({ work }: NodeMeasurements): Metrics {
  const known = work.filter(({ total }) => total > 0);
  return {
    quorate_work_done_ratio: [
      'Progress of long work: loading, snapshots, catching up.',
      known.map(({ task, done, total }) => ({ labels: { task }, value: done / total })),
    ],
    quorate_work_remaining_seconds: [
      'Estimated time until long work is done.',
      known.flatMap(({ task, remainingMs }) =>
        remainingMs === undefined ? [] : [{ labels: { task }, value: remainingMs / 1_000 }],
      ),
    ],
  };
}
