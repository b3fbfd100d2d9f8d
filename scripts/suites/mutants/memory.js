// Deliberate bugs in what members remember of each other, by which an old copy of a directory is noticed.

const profiles = ['old-disks'];
const file = 'core/node/old-copy.test.ts';

/** @type {import('./catalogue.js').Mutant[]} */
export const memory = [
  {
    name: 'restart-not-counted',
    rule: 'M19',
    profiles,
    patches: [
      [
        'core/node/peers/restart-tracker.ts',
        'const history = { ...before, starts, marks: [...before.marks, randomId(random)] };',
        'const history = { ...before, starts, marks: [1n] };',
      ],
      [
        'core/node/peers/restart-tracker.ts',
        'const starts = before.starts + 1;',
        'const starts = 1;',
      ],
    ],
    directed: [file, 'waits for the only member that has the entries it acknowledged'],
  },
  {
    name: 'copied-directory-trusted',
    rule: 'M19',
    patches: [
      [
        'core/node/peers/restart-tracker.ts',
        'contradictedBy: isAlone ? 0n : (stored?.owner ?? 0n),',
        'contradictedBy: 0n,',
      ],
    ],
    directed: [file, 'a copy of the directory of another member cannot replace a lost directory'],
  },
  {
    name: 'members-not-remembered-over-a-restart',
    rule: 'M19',
    patches: [
      [
        'core/node/node.ts',
        'const storedState = { recovered, starts, remembered, cluster, format, mismatch };',
        'const storedState = { recovered, starts, remembered: new Map(), cluster, format, mismatch };',
      ],
    ],
    directed: [file, 'waits for the only member that has the entries it acknowledged'],
  },
  {
    name: 'acknowledged-index-not-remembered',
    rule: 'M19',
    patches: [
      [
        'core/node/peers/member-records.ts',
        'this.#remembered.set(id, { ...known, acknowledged: index });',
        '',
      ],
    ],
    directed: [file, 'a leader notices a copy that was made while the member ran'],
  },
  {
    name: 'contradiction-without-consequence',
    rule: 'M19',
    profiles,
    patches: [
      [
        'core/node/peers/old-copy-check.ts',
        'if (reason !== undefined) this.#handleOldCopy(answer, reason);',
        '',
      ],
    ],
  },
  {
    name: 'doubt-forgotten-by-a-restart',
    rule: 'M19',
    patches: [
      [
        'core/node/peers/old-copy-check.ts',
        'this.#starts.markOutdated(witness.id).catch((error: unknown) => this.#node.fatal(error));',
        '',
      ],
    ],
    directed: [file, 'a restart does not end the quarantine'],
  },
  {
    name: 'doubt-ends-before-all-have-told',
    rule: 'M19',
    profiles,
    patches: [
      [
        'core/node/peers/old-copy-check.ts',
        'raft.isOnlyVoter || this.#missing.length > 0',
        'raft.isOnlyVoter || this.#missing.length === others.length',
      ],
    ],
    fallback: ['core/node/old-copy.test.ts', 'waits for the only member that has the entries'],
  },
  {
    name: 'readmitted-member-votes-for-any-log',
    rule: 'M19',
    profiles,
    patches: [
      [
        'core/raft/election.ts',
        'if (!raft.meetsRestriction(request.lastTerm, request.lastIndex)) return false;',
        '',
      ],
    ],
    fallback: ['core/raft/transcript.test.ts', 'old-copy.txt'],
  },
  {
    name: 'readmitted-member-votes-again',
    rule: 'M19',
    profiles,
    patches: [['core/raft/leadership.ts', 'raft.forfeitVote(restriction.term);', '']],
    fallback: ['core/raft/transcript.test.ts', 'old-copy.txt'],
  },
  {
    name: 'restarted-follower-keeps-its-match',
    rule: 'M19',
    profiles,
    patches: [
      ['core/raft/replication.ts', 'leadership.progress.delete(id);\n  refresh', 'refresh'],
    ],
  },
];
