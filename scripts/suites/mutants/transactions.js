// Deliberate bugs in transactions on the caller's thread, and in the write lock that they borrow.

const file = 'core/machine/writer/lent-write-lock.test.ts';
const attempts = 'core/machine/failed-attempts.test.ts';

/** @type {import('./catalogue.js').Mutant[]} */
export const transactions = [
  {
    name: 'failed-attempt-moves-with-its-pages',
    rule: 'M21',
    patches: [
      [
        'core/machine/fork/fork.ts',
        '      this.#undoAttempt(error);\n',
        '      this.#hasUnsavedWrites = true;\n',
      ],
    ],
    directed: [attempts, 'when a value exceeds the limit of its thread'],
  },
  {
    name: 'short-write-has-no-savepoint',
    rule: 'M21',
    patches: [
      [
        'core/machine/fork/fork.ts',
        'attempt(() => connection.savepoint.rollBack());',
        'attempt(() => connection.savepoint.release());',
      ],
    ],
    directed: [attempts, 'when a write without loops fails in its trigger'],
  },
  {
    name: 'strict-table-is-a-conflict',
    rule: 'M21',
    patches: [['core/engine/conflicts.ts', ' && code !== SQLITE.CONSTRAINT_DATATYPE', '']],
    directed: [attempts, 'when a STRICT table refuses a row'],
  },
  {
    name: 'interrupt-is-a-finding',
    rule: 'M22',
    patches: [['core/engine/vfs/page-vfs.ts', '      file.isInterrupted = true;\n', '']],
    directed: [attempts, 'a check that runs out of pages in a fork'],
  },
  {
    name: 'check-trusts-old-search-index',
    rule: 'M23',
    patches: [
      [
        'core/engine/statements/statement.ts',
        'traits.checksIntegrity;',
        'traits.checksIntegrity && false;',
      ],
    ],
    directed: [attempts, 'after others have written to a full-text index'],
  },
  {
    name: 'write-lock-of-somebody-else',
    rule: 'M4',
    patches: [
      [
        'core/pages/shared-write-lock.ts',
        '      if (word >>> STATE_BITS !== number) return false;\n',
        '',
      ],
    ],
    fallback: [file, 'is taken back from a client that stands still while somebody waits'],
  },
  {
    name: 'pages-after-their-publication',
    rule: 'M5',
    profiles: ['threads', 'mixed'],
    patches: [
      [
        'core/machine/machine.ts',
        'this.transactions.install(decision),',
        'this.after(1, () => this.transactions.install(decision)),',
      ],
    ],
    fallback: [file, 'is installed and published while a statement of another database runs'],
  },
  {
    name: 'run-mode-outlives-its-schema',
    rule: 'M3',
    patches: [
      [
        'core/machine/fork/run-mode.ts',
        'if (schema !== this.#schema) this.#known.clear();',
        'if (this.#schema === undefined) this.#known.clear();',
      ],
    ],
    fallback: [file, 'judges a statement anew when the schema has changed'],
  },
  {
    name: 'private-change-is-public',
    rule: 'M4',
    patches: [
      [
        'core/pages/fork-store.ts',
        'if (change !== this.#cachedChange) {\n      version.change++;',
        '{\n      version.change = change;',
      ],
    ],
    fallback: [file, 'reads nothing again of a transaction before it that was rolled back'],
  },
  {
    name: 'reads-on-without-the-write-lock',
    rule: 'M4',
    patches: [
      [
        'core/machine/fork/fork.ts',
        'const isLent = this.#lent !== undefined && !this.#isPinned;',
        'const isLent = this.#lent?.loanNumber === 0;',
      ],
    ],
    fallback: [file, 'that was taken back leaves no pages that could be read'],
  },
];
