// Deliberate bugs in what bounds memory, replay time and disk space.

/** @type {import('./catalogue.js').Mutant[]} */
export const space = [
  {
    name: 'no-space-kept-for-a-snapshot',
    rule: 'N10',
    patches: [['core/node/snapshots/policy.ts', 'forCopies / 3', 'forCopies / 2']],
    directed: ['core/node/disk-space.long.test.ts', 'no disk ever runs full'],
  },
  {
    name: 'dirty-pages-ignored',
    rule: 'N9',
    patches: [
      [
        'core/node/snapshots/policy.ts',
        'if (dirtyBytes >= Math.max(facts.dirtyBytesMax, tableBytes)) return true;',
        '',
      ],
    ],
    directed: ['core/node/directory-size.long.test.ts', 'dirty pages cause checkpoints'],
  },
  {
    name: 'replay-unbounded',
    rule: 'N9',
    patches: [
      [
        'core/node/snapshots/policy.ts',
        'const RECOVERY_FACTOR_MAX = 48;',
        'const RECOVERY_FACTOR_MAX = 1e9;',
      ],
    ],
    directed: ['core/node/snapshots/policy.test.ts', 'bounds the replay'],
  },
  {
    name: 'entries-unbounded',
    rule: 'N9',
    patches: [
      ['core/node/snapshots/policy.ts', 'if (entries >= thresholds.entries) return true;', ''],
    ],
    directed: ['core/node/snapshots/policy.test.ts', 'a snapshot'],
  },
  {
    name: 'directory-budget-ignored',
    rule: 'N9',
    patches: [['core/node/snapshots/policy.ts', '&& spare < share;', '&& false;']],
    directed: ['core/node/directory-size.long.test.ts', 'within the formula'],
  },
  {
    name: 'catch-up-holds-four-copies',
    rule: 'N9',
    patches: [['core/node/snapshots/snapshots.ts', '!fitsTwice(facts, contentBytes)', 'false']],
    directed: ['core/node/directory-size.long.test.ts', 'within the formula'],
  },
  {
    name: 'floor-by-bytes-only',
    rule: 'M15',
    patches: [
      [
        'core/log/writing/persist-queue.ts',
        'const PROGRESS_ENTRIES = 256;',
        'const PROGRESS_ENTRIES = 1e9;',
      ],
    ],
    directed: ['core/log/writing/persist-queue.test.ts', 'the floor follows'],
  },
  {
    name: 'apply-queue-by-bytes-only',
    rule: 'N8',
    patches: [['core/node/apply-queue.ts', 'const POSTED_MAX = 256;', 'const POSTED_MAX = 1e9;']],
    directed: ['core/node/apply-queue.test.ts', 'a bounded number of entries'],
  },
];
