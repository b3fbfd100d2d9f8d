import type { Metrics } from './exposition.ts';
import type { MemberMeasurements, NodeMeasurements } from './public.ts';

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
const REPLICA_STATES = ['current', 'copying', 'forwarding', 'cut-off'] as const;

/** Returns a node's measurements as Prometheus metrics. */
export function nodeMetrics(measured: NodeMeasurements): Metrics {
  const parts = [
    ofNode,
    ofRaft,
    ofHealth,
    ofReplicas,
    ofRelays,
    ofRequests,
    ofConcurrent,
    ofLog,
    ofData,
    ofBackups,
    ofJobs,
    ofWork,
  ];
  return Object.fromEntries(parts.flatMap((part) => Object.entries(part(measured))));
}

function seconds(ms: number | undefined): number | undefined {
  return ms === undefined ? undefined : ms / 1_000;
}

function labels({ id, address }: MemberMeasurements): Record<string, string> {
  return { member: id, address };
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
      'State of the node: 1 for the current state, 0 for the others. While the state is busy, the node is not responding, and the other metrics keep their last known values.',
      STATES.map((each) => ({ labels: { state: each }, value: each === state ? 1 : 0 })),
    ],
    quorate_start_time_seconds: [
      'Start time of the node, in seconds since 1970.',
      startedAt / 1_000,
    ],
    quorate_certificate_expiry_time_seconds: [
      'Expiry time of the TLS certificate of the node, in seconds since 1970.',
      seconds(certificateEndsAt),
    ],
    quorate_encrypted: [
      '1 if the data directory is encrypted. The label key_id identifies the key. Not reported by replicas.',
      measured.raft?.replica
        ? []
        : [{ labels: { key_id: encryptionKeyId }, value: encryptionKeyId === '' ? 0 : 1 }],
    ],
    quorate_log_messages_total: [
      'Number of messages that the node has logged, by level.',
      Object.entries(logged).map(([level, value]) => ({ labels: { level }, value })),
    ],
    quorate_log_messages_dropped_total: [
      'Number of messages that could not be written to the log, as when its disk is full.',
      measured.droppedLogMessages,
    ],
    quorate_defects_total: [
      'Number of defects in Quorate that statements have met without stopping the node, by thread. The log has the details.',
      Object.entries(measured.defects ?? {}).map(([thread, value]) => ({
        labels: { thread },
        value,
      })),
    ],
    quorate_timer_delay_seconds: [
      'How late timers fire on the Raft thread. High values mean that the node is short of CPU or the thread is blocked.',
      measured.timerDelay,
    ],
    process_resident_memory_bytes: ['Resident memory of the whole process.', memory.residentBytes],
  };
}

function ofRaft({ raft }: NodeMeasurements): Metrics {
  const others = raft?.members.filter(({ lag }) => lag !== undefined) ?? [];
  // Alerts on these metrics are about members, and a healthy replica would raise them.
  const member = raft?.replica === undefined ? raft : undefined;
  return {
    quorate_is_leader: [
      '1 if this node is the leader. Not reported by replicas.',
      member && member.role === 'leader',
    ],
    quorate_has_leader: ['1 if this node knows which node is the leader.', raft && !!raft.leader],
    quorate_is_member: [
      '1 if this node is a member of a cluster. Not reported by replicas.',
      member && !!member.memberRole,
    ],
    quorate_is_voter: ['1 if this node is a voter.', raft && raft.memberRole === 'voter'],
    quorate_quarantined: [
      '1 if this node is quarantined: it may have lost data, so it does not vote.',
      raft?.quarantined,
    ],
    quorate_voters: [
      'Number of voters in the cluster, according to this node.',
      raft?.members.filter(({ role }) => role === 'voter').length,
    ],
    quorate_raft_term: [
      'Current Raft term, which increases with each election. Not reported by replicas.',
      member?.term,
    ],
    quorate_raft_last_index: ['Index of the last entry in the Raft log.', raft?.lastIndex],
    quorate_raft_commit_index: ['Index of the last committed Raft log entry.', raft?.commit],
    quorate_raft_applied_index: [
      'Index of the last Raft log entry that this node has applied.',
      raft?.applied,
    ],
    quorate_raft_snapshot_index: ['Raft log index of the newest snapshot.', raft?.snapshotIndex],
    quorate_checkpoint_index: [
      'Raft log index from which a restart replays the log. 0 means that a restart loads the newest snapshot instead.',
      raft?.checkpointIndex,
    ],
    quorate_elections_won_total: [
      'Number of leader elections that this node has won.',
      raft?.elections,
    ],
    quorate_member_lag_entries: [
      'Number of log entries by which a member is behind the leader. Reported by the leader only.',
      others.map((each) => ({ labels: labels(each), value: each.lag ?? 0 })),
    ],
    quorate_member_reachable: [
      '1 if the leader can reach the member. Reported by the leader only, and not for spares.',
      others
        .filter(({ role }) => role !== 'spare')
        .map((each) => ({ labels: labels(each), value: each.replication === 'silent' ? 0 : 1 })),
    ],
  };
}

function ofHealth({ raft }: NodeMeasurements): Metrics {
  const { condition, health, members = [] } = raft ?? {};
  return {
    quorate_healthy: [
      '1 if this node is healthy: its disk works, it reaches the leader, and it has the recent writes. Not reported by spares or replicas.',
      condition && condition === 'healthy',
    ],
    quorate_caught_up_age_seconds: [
      'Time since this node last had, on disk and applied, everything that the leader had committed.',
      seconds(health?.caughtUpAgeMs),
    ],
    quorate_round_trip_age_seconds: [
      'Time since this node last completed a round trip to the leader, or as the leader to a majority.',
      seconds(health?.roundTripAgeMs),
    ],
    quorate_disk_wait_seconds: [
      'For how long the oldest unfinished disk operation has been waiting.',
      seconds(health?.diskWaitMs),
    ],
    quorate_member_healthy: [
      '1 if the member answers the leader and has stored the recent writes. Reported by the leader only, and not for spares.',
      members
        .filter((each) => each.condition !== undefined)
        .map((each) => ({ labels: labels(each), value: each.condition === 'healthy' ? 1 : 0 })),
    ],
  };
}

function ofReplicas({ raft }: NodeMeasurements): Metrics {
  const { replica, replicas = [] } = raft ?? {};
  // Replicas behind different NATs may have the same address, and a series must not occur twice.
  const worstByAddress = (measure: (each: (typeof replicas)[number]) => number) =>
    [...new Set(replicas.map(({ address }) => address))].map((address) => ({
      labels: { address },
      value: Math.max(...replicas.filter((each) => each.address === address).map(measure)),
    }));
  return {
    quorate_replica_state: [
      'State of this replica: 1 for the state that it is in, 0 for the others. Reported by replicas only.',
      replica &&
        REPLICA_STATES.map((state) => ({
          labels: { state },
          value: state === replica.state ? 1 : 0,
        })),
    ],
    quorate_replica_lag_entries: [
      'Number of log entries by which a replica is behind the leader; the highest, if several have this address. Reported by the leader only.',
      worstByAddress(({ lag }) => lag),
    ],
    quorate_replica_slow: [
      '1 if a replica gets no read lease, because it would delay writes. Reported by the leader only.',
      worstByAddress(({ state }) => (state === 'slow' ? 1 : 0)),
    ],
  };
}

function ofRelays({ relays }: NodeMeasurements): Metrics {
  return {
    quorate_relay_connections: [
      'Number of client connections that this node relays to another member, which the clients cannot reach.',
      relays?.passedOn ?? 0,
    ],
    quorate_relayed_clients: [
      'Number of client connections that reach this node through another one.',
      relays?.served ?? 0,
    ],
  };
}

function ofRequests({ requests }: NodeMeasurements): Metrics {
  const failures = { ...ALERTED, ...requests.failures };
  return {
    quorate_commit_duration_seconds: [
      'Duration of requests that changed data, until a majority of the voters had stored the change. Measured on the leader.',
      requests.commits,
    ],
    quorate_read_duration_seconds: [
      'Duration of read-only requests outside transactions.',
      requests.reads,
    ],
    quorate_request_failures_total: [
      'Number of failed requests, by error code.',
      Object.entries(failures).map(([code, value]) => ({ labels: { code }, value })),
    ],
    quorate_waiting_writers: [
      'Number of writers that are waiting for the write lock of a database.',
      requests.waitingWriters,
    ],
  };
}

function ofConcurrent({ requests: { concurrent } }: NodeMeasurements): Metrics {
  return {
    quorate_concurrent_open: [
      'Number of concurrent transactions that are running on this node without the write lock.',
      concurrent.open,
    ],
    quorate_concurrent_commits_total: [
      'Number of concurrent transactions that have written, and have committed without taking the write lock first. Counted by the leader.',
      concurrent.commits,
    ],
    quorate_concurrent_conflicts_total: [
      'Number of concurrent transactions that this node has rolled back because of a conflict.',
      concurrent.conflicts,
    ],
    quorate_concurrent_locks_total: [
      'Number of concurrent transactions that have taken the write lock and gone on as ordinary ones, by reason. Counted by the leader.',
      Object.entries(concurrent.locks).map(([reason, value]) => ({ labels: { reason }, value })),
    ],
  };
}

function ofLog({ log }: NodeMeasurements): Metrics {
  return {
    quorate_log_bytes: ['Disk space used by the Raft log and snapshots.', log?.bytes],
    quorate_disk_full: [
      '1 if this node cannot store writes, or has fallen behind, because its disk has too little free space.',
      log && log.state === 'full',
    ],
    quorate_disk_free_bytes: [
      'Free space on the disk that holds the data directory.',
      log?.freeBytes,
    ],
    quorate_disk_bytes: ['Total size of the disk that holds the data directory.', log?.diskBytes],
    quorate_data_available_bytes: [
      'How much more data fits on the disk of this node.',
      log?.availableBytes,
    ],
    quorate_log_syncs_total: ['Number of times that the Raft log was synced to disk.', log?.syncs],
    quorate_log_entries_written_total: [
      'Number of entries written to the Raft log.',
      log?.entriesWritten,
    ],
    quorate_log_written_bytes_total: ['Bytes written to the Raft log.', log?.writtenBytes],
    quorate_log_write_duration_seconds: [
      'Duration of Raft log writes, until the entries were durable.',
      log?.writes,
    ],
    quorate_snapshots_taken_total: [
      'Number of snapshots that this node has taken.',
      log?.snapshotsTaken,
    ],
    quorate_snapshots_received_total: [
      'Number of snapshots that this node has received from a leader.',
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
    quorate_data_bytes: ['Total size of all databases.', isKnown ? bytes : undefined],
    quorate_database_bytes: [
      `Size of each database. Reported for the ${DATABASES_SHOWN} largest databases only.`,
      shown.map(({ name, bytes: value }) => ({ labels: { database: name }, value })),
    ],
    quorate_database_transactions_total: [
      `Number of transactions that this node has run as leader, by database. Reported for the ${DATABASES_SHOWN} largest databases only.`,
      shown.map(({ name, transactions: value }) => ({ labels: { database: name }, value })),
    ],
    quorate_page_memory_bytes: ['Memory allocated for caching database pages.', memory?.pageBytes],
    quorate_page_memory_free_bytes: [
      'Unused part of the memory allocated for caching database pages.',
      memory?.pageBytesFree,
    ],
    quorate_pages_read_total: [
      'Number of database pages that were read from disk because they were not in memory.',
      memory?.pagesRead,
    ],
    quorate_sqlite_memory_bytes: [
      'Memory used by the SQLite instance that executes writes.',
      memory?.sqliteBytes,
    ],
  };
}

function ofBackups({ backup, commitAheadMs }: NodeMeasurements): Metrics {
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
      'Time up to which committed writes are archived with the newest backup, in seconds since 1970.',
      seconds(backup?.loggedTo),
    ],
    quorate_backup_lag_seconds: [
      'Age of the oldest write that this node has not found in the backup destination.',
      seconds(backup?.lagMs),
    ],
    quorate_commit_time_ahead_seconds: [
      "How far the commit time of new writes is ahead of the leader's clock. A restore to a time cannot tell such writes apart. It is 0 on other nodes.",
      seconds(commitAheadMs ?? 0),
    ],
    quorate_backup_failing: [
      '1 if this node reports a problem with scheduled backups or with archiving the log.',
      backup && backup.problem !== '',
    ],
    quorate_backup_damaged_databases: [
      'Number of databases that fail their integrity check in the newest backup.',
      backup && (backup.damaged?.length ?? 0),
    ],
  };
}

function ofJobs({ failingJobs = [] }: NodeMeasurements): Metrics {
  return {
    quorate_job_failed_runs: [
      'Number of the latest runs of a scheduled job that have all failed. Reported by the leader only, for up to 100 failing jobs.',
      failingJobs.map(({ database, name, failures }) => ({
        labels: { database, name },
        value: failures,
      })),
    ],
  };
}

function ofWork({ work }: NodeMeasurements): Metrics {
  const known = work.filter(({ total }) => total > 0);
  return {
    quorate_work_done_ratio: [
      'Progress of a long-running task, such as loading the databases, taking a snapshot or catching up, from 0 to 1.',
      known.map(({ task, done, total }) => ({ labels: { task }, value: done / total })),
    ],
    quorate_work_remaining_seconds: [
      'Estimated time until a long-running task is finished.',
      known.flatMap(({ task, remainingMs }) =>
        remainingMs === undefined ? [] : [{ labels: { task }, value: remainingMs / 1_000 }],
      ),
    ],
  };
}
