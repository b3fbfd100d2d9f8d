// Deliberate bugs in log format 2: its gate, its commit times, and deltas that do not fit.

const format = 'core/node/log-format/log-format.ts';
const formatTest = 'core/node/log-format/log-format.long.test.ts';
const repairTest = 'core/node/log-format/repair.test.ts';
const clientTest = 'core/node/requests/client-loan.test.ts';
const pending = 'core/node/requests/pending-request.ts';
const times = 'commit times never decrease';
const repaired = 'followers that a delta does not fit';

/** @type {import('./catalogue.js').Mutant[]} */
export const logFormat = [
  {
    name: 'delta-checksum-not-compared',
    rule: 'W8',
    patches: [
      ['common/wire/disk/delta.ts', 'checksumOfNewPages(half) !== checksum', 'checksum < 0'],
    ],
    directed: ['common/wire/disk/delta.test.ts', 'never gives wrong pages on another base'],
  },
  {
    name: 'format-2-without-all-members',
    rule: 'M32',
    patches: [[format, ' && otherMembers.allCan(ALLOWS_FORMAT_2)', '']],
    directed: [formatTest, 'one member with format 1 keeps the cluster on it'],
  },
  {
    name: 'format-2-sent-to-an-older-member',
    rule: 'M32',
    patches: [['core/node/peers/transport.ts', 'isFormat2(data) || ', '']],
    directed: [formatTest, 'a C node that joins gets a snapshot'],
  },
  {
    name: 'origin-in-dqlite-not-passed-on',
    rule: 'M32',
    patches: [[format, ' || otherMembers.can(id, FROM_DQLITE)', '']],
    directed: [formatTest, 'keeps the cluster on format 1 after that node has gone'],
  },
  {
    name: 'late-entries-stay-after-a-downgrade',
    rule: 'M32',
    patches: [['core/node/node-parts.ts', 'this.downgrade?.committed(index, entry);', '']],
    directed: [formatTest, 'format 1 removes the other entries'],
  },
  {
    name: 'commit-time-from-the-clock-alone',
    rule: 'M32',
    patches: [
      [format, 'stampCommitTime(command, this.#proposedMs)', 'stampCommitTime(command, nowMs)'],
    ],
    directed: [formatTest, times],
  },
  {
    name: 'commit-time-lost-with-a-snapshot',
    rule: 'M32',
    patches: [['core/node/snapshots/sender.ts', 'if (value > 0)', 'if (value < 0)']],
    directed: [formatTest, times],
  },
  {
    name: 'delta-of-a-client-not-verified',
    rule: 'M33',
    patches: [[pending, ' && isVerified()', '']],
    directed: [clientTest, 'a wrong delta is rolled back'],
  },
  {
    name: 'delta-of-a-pipeline-against-an-old-version',
    rule: 'M33',
    patches: [['core/machine/fork/fork.ts', '{ ...lent, takesDelta: false }', 'lent']],
    directed: [clientTest, 'pipelined transactions send a delta only if they have its base'],
  },
  {
    name: 'delta-against-the-published-version',
    rule: 'M33',
    patches: [['core/machine/writer/sealer.ts', 'base.root', 'store.published.root']],
    directed: [formatTest, 'a delta follows the previous entry'],
  },
  {
    name: 'entries-applied-after-a-delta-that-did-not-fit',
    rule: 'M33',
    patches: [['core/machine/replication/cluster-state.ts', 'this.#hasDiverged = true;', '']],
    directed: [repairTest, repaired],
  },
  {
    name: 'repair-drops-the-log',
    rule: 'M33',
    patches: [['core/raft/installation.ts', 'isRepair: isInLog', 'isRepair: false']],
    directed: [repairTest, repaired],
  },
];
