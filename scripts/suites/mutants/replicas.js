// Deliberate bugs in replicas, which follow the log without being members.

const leases = 'core/raft/read-leases.ts';
const transfer = 'core/raft/transfer.ts';
const rules = 'core/raft/read-leases.test.ts';
const nodes = 'core/node/replicas/replicas.long.test.ts';

/** @type {import('./catalogue.js').Mutant[]} */
export const replicas = [
  {
    name: 'replicas-lease-outlasts-that-of-the-leader',
    rule: 'R13',
    patches: [[leases, 'mayShare ? leasedUntil(raft)', 'mayShare ? Number.POSITIVE_INFINITY']],
    directed: [rules, 'has ended before the other two voters elect a leader'],
  },
  {
    name: 'replicas-lease-is-bypassed-by-a-transfer',
    rule: 'R14',
    patches: [[transfer, ' || raft.now < raft.replicasPromisedUntil', '']],
    directed: [rules, 'delays a handover, and is not renewed meanwhile'],
  },
  {
    name: 'replicas-lease-is-renewed-during-a-transfer',
    rule: 'R14',
    patches: [[leases, ' && raft.transfer === undefined', '']],
    directed: [rules, 'delays a handover, and is not renewed meanwhile'],
  },
  {
    name: 'replicas-lease-is-bypassed-by-an-abdication',
    rule: 'R14',
    patches: [[transfer, 'if (raft.now < raft.replicasPromisedUntil) return;', '']],
    directed: [rules, 'keeps a leader with a full disk from ordering an election'],
  },
  {
    name: 'replicas-that-lag-keep-their-lease',
    rule: 'R15',
    patches: [[leases, 'if (subscriber?.lags(raft.now)) return;', '']],
    directed: [nodes, 'a slow replica loses its lease'],
  },
  {
    name: 'replicas-make-up-for-stalls-with-quick-writes',
    rule: 'R15',
    patches: [['core/raft/subscriber.ts', 'REPAID_SHARE = 0.05', 'REPAID_SHARE = 1']],
    directed: [nodes, 'a replica that keeps stalling loses its lease'],
  },
  {
    name: 'replicas-confirm-reads-with-the-leader-alone',
    rule: 'M37',
    patches: [
      [
        'core/node/reads/read-lease.ts',
        'if (!wantsLease || this.#node',
        'if (!wantsLease) return true;\n    if (this.#node',
      ],
    ],
    directed: [nodes, 'the leader alone confirms none of its reads'],
  },
];
