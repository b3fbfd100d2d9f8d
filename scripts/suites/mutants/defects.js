// Bugs in how a node notices and confines an unexpected exception.

/** @type {readonly import('./catalogue.js').Mutant[]} */
export const defects = [
  {
    name: 'sqlite-stack-is-not-checked',
    rule: 'E15',
    patches: [
      [
        'core/engine/wasm/sqlite-library.ts',
        'stackPointer < this.words[STACK_LIMIT]',
        'stackPointer < 0',
      ],
    ],
    directed: ['core/engine/wasm/crashes.test.ts', 'is noticed before it overwrites anything'],
  },
  {
    name: 'compiling-has-no-budget',
    rule: 'E16',
    patches: [
      ['core/machine/fork/forks.ts', 'const COMPILE_CHECKS = 20;', 'const COMPILE_CHECKS = 2_000;'],
    ],
    directed: ['core/machine/defects.test.ts', 'so is one that is slow to compile'],
  },
  {
    name: 'sql-thread-survives-a-defect-in-a-commit',
    rule: 'M40',
    patches: [
      [
        'core/machine/machine.ts',
        'this.engine.crash?.isContained === true',
        'this.engine.crash !== undefined',
      ],
    ],
    profiles: ['defects'],
  },
  {
    name: 'culprit-gets-no-final-error',
    rule: 'M40',
    patches: [
      [
        'core/node/node-parts.ts',
        'if (message.culprit !== undefined) this.router.blame(message.culprit);',
        '',
      ],
    ],
    profiles: ['defects'],
  },
  {
    name: 'dying-thread-forgets-earlier-commits',
    rule: 'DEF',
    patches: [
      [
        'core/machine/writer/crash-recovery.ts',
        "observed?.kind === 'speculative' && observed.wrote",
        'observed === null',
      ],
    ],
    directed: ['core/machine/defects.test.ts', 'a defect in a commit stops the node'],
  },
  {
    name: 'keyed-write-is-repeated-after-a-defect',
    rule: 'M40',
    patches: [
      [
        'client/coordination/idempotent-write.ts',
        "usesBatch && error.code !== 'INTERNAL'",
        'usesBatch',
      ],
    ],
    directed: ['client/defects.test.ts', 'a write with an idempotency key is not repeated'],
  },
];
