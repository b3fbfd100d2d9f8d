// Bugs that show only where features meet, behind a threshold, or when a client gives up halfway.
const profiles = ['swarm'];
const requestLoop = 'core/machine/statement/request-loop.ts';

/** @type {readonly import('./catalogue.js').Mutant[]} */
export const swarm = [
  {
    name: 'credit-steps-a-suspended-query',
    rule: 'ROWS',
    profiles,
    patches: [
      [requestLoop, 'else if (!this.guard.handleControlMessage(message)) {', 'else {'],
      [requestLoop, 'const hadNone = job.credits <= 0;', 'const hadNone = true;'],
    ],
  },
  {
    name: 'rolled-back-transaction-keeps-the-write-lock',
    rule: 'HELD',
    profiles,
    patches: [
      ['client/concurrent/concurrent-stream.ts', 'if (this.#isClosed) stream.close();', ''],
    ],
  },
  {
    name: 'aborted-transaction-keeps-its-ticket',
    rule: 'HELD',
    patches: [['common/drafts/draft-script.ts', 'number: this.#ticket,', 'number: 0,']],
    directed: ['test/paths/concurrent/aborts.long.test.ts', 'gives its ticket back'],
  },
  {
    name: 'listener-waits-for-a-second-connection',
    rule: 'LIVE',
    patches: [
      [
        'client/coordination/row-changes.ts',
        'await noteShape({ table, columns: Object.keys(sample) });',
        'void 0;',
      ],
    ],
    directed: ['client/coordination/row-changes.long.test.ts', 'with one reader connection'],
  },
];
