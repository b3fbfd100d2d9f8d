// Bugs in pipelined transactions (M30).
const profiles = ['pipelines'];
const borrowing = 'client/in-process/borrowing-stream.ts';
const pipelined = 'client/in-process/pipelined-stream.ts';
const group = 'client/in-process/commit-group.ts';
const tests = 'test/paths/pipelines.long.test.ts';

/** @type {readonly import('./catalogue.js').Mutant[]} */
export const pipelines = [
  {
    name: 'pipeline-acknowledges-a-private-commit',
    rule: 'ACK',
    profiles,
    patches: [
      [
        borrowing,
        'loan.hasRun = false;\n    return group.outcome(call);',
        'group.outcome(call).catch(NOTHING);\n    return Promise.resolve(this.#end(false, NO_RESULTS));',
      ],
    ],
  },
  {
    name: 'pipeline-calls-an-abandoned-commit-rolled-back',
    rule: 'DEF',
    profiles,
    patches: [
      [group, 'new NotAnswered(error.message, true,', 'new NotAnswered(error.message, false,'],
    ],
    fallback: [tests, 'an aborted COMMIT has an unknown outcome'],
  },
  {
    name: 'pipeline-rolls-back-without-waiting',
    rule: 'M30',
    profiles,
    patches: [
      [
        borrowing,
        'await call.race(group.catch(() => this.#failWithGroup()));',
        'group.catch(NOTHING);',
      ],
    ],
    fallback: [tests, 'a rollback returns only when'],
  },
  {
    name: 'pipeline-hides-an-unconfirmed-rollback',
    rule: 'M30',
    profiles,
    patches: [['client/transactions/transaction-handle.ts', 'server.checkReadsConfirmed();', '']],
    fallback: [tests, 'all fail if the commit of their pages does'],
  },
  {
    name: 'pipeline-keeps-the-counters',
    rule: 'M11',
    profiles,
    patches: [['core/machine/fork/fork.ts', 'Object.assign(this.#counters, freshCounters());', '']],
  },
  {
    name: 'pipeline-reads-freed-pages-after-a-hold',
    rule: 'TX',
    profiles,
    patches: [['core/pages/fork-store.ts', 'if (lent !== undefined) this.continue(lent);', '']],
  },
  {
    name: 'pipeline-loses-the-lock-of-a-slow-transaction',
    rule: 'M30',
    patches: [[borrowing, "'commit and hold'", "'commit and keep'"]],
    directed: [tests, 'changes no other'],
  },
  {
    name: 'pipeline-waits-for-a-slow-transaction',
    rule: 'M30',
    patches: [[pipelined, 'stream.commitGroup();', '']],
    directed: [tests, 'a slow one does not hold up'],
  },
  {
    name: 'savepoint-moves-with-later-pages',
    rule: 'M34',
    profiles,
    patches: [['core/pages/fork-savepoints.ts', 'undo(slots, savepoint);', '']],
  },
  {
    name: 'pipeline-never-ends',
    rule: 'S18',
    patches: [[group, 'const GATHER_MS = 20;', 'const GATHER_MS = 2_000;']],
    directed: [tests, 'does not starve other writers'],
  },
  {
    name: 'pipeline-starves-behind-other-writers',
    rule: 'S18',
    patches: [[pipelined, 'const CATCH_UP_SHARE = 0.25;', 'const CATCH_UP_SHARE = 0;']],
    directed: [tests, 'are not starved by a long queue'],
  },
  {
    name: 'pipeline-floods-the-queue-of-the-leader',
    rule: 'S18',
    patches: [[pipelined, 'const CATCH_UP_SHARE = 0.25;', 'const CATCH_UP_SHARE = 4;']],
    directed: [tests, 'never hold up another writer'],
  },
];
