import type { Metrics } from '../../../src/common/metrics/exposition.ts';
import { nodeMetrics } from '../../../src/common/metrics/families.ts';
import { NO_LOCKS } from '../../../src/common/metrics/index.ts';
import { Latency } from '../../../src/common/metrics/latency.ts';
import type { NodeMeasurements } from '../../../src/common/metrics/public.ts';

const latency = new Latency();
for (const ms of [0, 0.1, 0.3, 7, 40_000]) latency.record(ms);
const histogram = latency.histogram();

/** Measurements of a leader, with a value for everything. */
export function measured(more: Partial<NodeMeasurements> = {}): NodeMeasurements {
  return {
    at: 2,
    startedAt: 1,
    version: '1',
    address: 'n1:9001',
    state: 'running',
    certificateEndsAt: 3,
    encryptionKeyId: '0123456789abcdef',
    work: [
      { task: 'taking a snapshot', unit: 'bytes', done: 1, total: 4, startedAt: 1, remainingMs: 9 },
    ],
    raft: {
      id: '18446744073709551615',
      role: 'leader',
      memberRole: 'voter',
      term: 3,
      leader: { id: '18446744073709551615', address: 'n1:9001' },
      quarantined: false,
      condition: 'healthy',
      health: { caughtUpAgeMs: 400, roundTripAgeMs: 400, diskWaitMs: 0, limitMs: 5_000 },
      lastIndex: 9,
      stored: 9,
      commit: 9,
      applied: 9,
      snapshotIndex: 0,
      checkpointIndex: 0,
      elections: 1,
      replicas: [{ address: 'r1:9001', state: 'slow', lag: 7 }],
      members: [
        { id: '18446744073709551615', address: 'n1:9001', role: 'voter' },
        {
          id: '2',
          address: 'n2:9001',
          role: 'voter',
          lag: 5,
          replication: 'silent',
          condition: 'cut-off',
        },
      ],
    },
    log: {
      bytes: 1,
      state: 'ok',
      freeBytes: 1,
      availableBytes: 1,
      diskBytes: 2,
      syncs: 1,
      entriesWritten: 1,
      writtenBytes: 1,
      snapshotsTaken: 0,
      snapshotsInstalled: 0,
      writes: histogram,
    },
    backup: {
      last: '2026-12-20T140007Z-1734-9f3c0a1b2d',
      problem: '',
      loggedTo: 1_797_775_500_000,
      lagMs: 4_500,
    },
    requests: {
      commits: histogram,
      reads: histogram,
      failures: { SQLITE_ERROR: 2 },
      waitingWriters: 0,
      concurrent: { open: 2, commits: 40, conflicts: 3, locks: { ...NO_LOCKS, 'last-retry': 1 } },
    },
    timerDelay: histogram,
    memory: {
      residentBytes: 1,
      heapBytes: 1,
      pageBytes: 1,
      pageBytesFree: 0,
      pagesRead: 0,
      sqliteBytes: 1,
    },
    databases: [{ name: 'app', bytes: 4096, transactions: 1 }],
    failingJobs: [{ database: 'app', name: 'report', failures: 3, instance: 'web-1' }],
    slowStatements: [],
    events: [],
    logged: { info: 1, warn: 0, error: 0 },
    droppedLogMessages: 1,
    defects: { sql: 0, reader: 1, consensus: 0, application: 0 },
    ...more,
  };
}

/** The measurements of a replica that has caught up. */
export function measuredReplica(): NodeMeasurements {
  const { raft } = measured();
  const replica = { state: 'current', reason: '' } as const;
  const absent = { memberRole: undefined, condition: undefined, replicas: undefined };
  return measured({
    raft: raft && { ...raft, ...absent, role: 'follower', replica },
    failingJobs: undefined,
  });
}

/** Every metric with a value, although no single node reports them all. */
export function allMetrics(): Metrics {
  const { quorate_replica_state } = nodeMetrics(measuredReplica());
  return { ...nodeMetrics(measured()), quorate_replica_state };
}
