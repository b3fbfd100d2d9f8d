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
];
