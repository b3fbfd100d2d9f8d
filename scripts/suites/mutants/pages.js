// Deliberate bugs in the page store and in snapshots of it.

/** @type {import('./catalogue.js').Mutant[]} */
export const pages = [
  {
    name: 'holes-in-an-entry',
    rule: 'M10',
    patches: [
      [
        'core/pages/versions.ts',
        'if ((differs || page > base.pages) && page !== LOCK_BYTE_PAGE) numbers.push(page);',
        'if (differs && page !== LOCK_BYTE_PAGE) numbers.push(page);',
      ],
    ],
    directed: [
      'core/engine/transactions.test.ts',
      'pages that SQLite never wrote are replicated as zeroes',
    ],
  },
  {
    name: 'entry-without-a-page',
    rule: 'P3',
    patches: [
      [
        'core/pages/versions.ts',
        'const differs = was[i] !== is[i];',
        'const differs = was[i] !== is[i] && i % 7 !== 6;',
      ],
    ],
  },
  {
    name: 'bytes-of-an-entry-change-later',
    rule: 'M14',
    patches: [
      [
        'core/machine/writer/sealer.ts',
        '[command.buffer],\n    );\n',
        '[],\n    );\n    const again = database.store.memory.page(1);\n    if (transactions > 1) command.set(again, command.length - again.length);\n',
      ],
    ],
  },
  {
    name: 'head-changes-under-a-pin',
    rule: 'M4',
    patches: [
      [
        'core/pages/page-store.ts',
        'if (this.#head.references > ownPins) this.#live.release(this.#freeze());\n    const set',
        'if (this.#head.references > ownPins + 1) this.#live.release(this.#freeze());\n    const set',
      ],
    ],
  },
  {
    name: 'snapshot-of-uncommitted-pages',
    rule: 'S6',
    profiles: ['threads', 'network', 'mixed'],
    patches: [
      [
        'core/machine/replication/snapshot-cuts.ts',
        'if (store.published.pages > 0) parts.push({ database, pin: store.pinPublished() });',
        'if (store.published.pages > 0) parts.push({ database, pin: store.pinHead() });',
      ],
    ],
  },
  {
    name: 'old-versions-left-in-the-page-file',
    rule: 'P10',
    patches: [['core/log/snapshots/page-file.ts', 'isRetained[place] = 1;', 'void place;']],
  },
  {
    name: 'places-free-before-the-next-checkpoint',
    rule: 'L11',
    profiles: ['disk', 'mixed'],
    patches: [
      [
        'core/log/snapshots/page-file.ts',
        'if (place !== 0) this.#superseded.push(place);',
        'if (place !== 0) this.#places.free(place);',
      ],
    ],
  },
  {
    name: 'checkpoint-of-another-log',
    rule: 'L12',
    patches: [
      [
        'core/log/loading/load-directory.ts',
        'const isUsable = log.matchesCheckpoint && !wasReplaced;',
        'const isUsable = !wasReplaced;',
      ],
    ],
    // Only another program leaves a log that does not fit, and the simulator runs none.
    directed: [
      'core/log/start-with-pages.test.ts',
      'a log without the entry that was committed at a checkpoint does not continue from it',
    ],
  },
  {
    name: 'snapshot-inside-a-transaction',
    rule: 'M18',
    patches: [
      [
        'core/machine/replication/snapshot-cuts.ts',
        'if (this.#state.unfinished !== undefined || this.#isRecordingCheckpoint) return;',
        '',
      ],
    ],
  },
  {
    name: 'large-transaction-published-with-its-first-entry',
    rule: 'M18',
    patches: [
      [
        'core/machine/replication/cluster-state.ts',
        'if (bufferedPages === before) return;',
        'if (bufferedPages <= before) return;',
      ],
      [
        'core/machine/replication/cluster-state.ts',
        'if (!command.isLast) {',
        'if (!command.isLast && command.before === 0) {',
      ],
    ],
  },
  {
    name: 'lost-leader-forgets-what-is-committed-in-part',
    rule: 'M18',
    patches: [
      [
        'core/machine/replication/cluster-state.ts',
        'if (first?.seal !== undefined)\n        database.store.bufferSealedPages(first.seal, first.committedPages);',
        '',
      ],
    ],
  },
  {
    name: 'unfinished-transaction-outlives-its-leadership',
    rule: 'M18',
    patches: [
      [
        'core/machine/replication/cluster-state.ts',
        'if (barrier) this.#state.dropUnfinished();',
        '',
      ],
    ],
    // The pin is dropped at the latest with the next write to its database. Until then it keeps memory, and snapshots
    // wait.
    fallback: [
      'core/machine/large-transactions.test.ts',
      'is dropped everywhere when a leadership begins before its last entry',
    ],
  },
  {
    name: 'fate-by-any-entry-of-a-large-transaction',
    rule: 'M18',
    patches: [['core/node/requests/seal-tracker.ts', 'if (!seal.isLast) continue;', '']],
    // This needs a leader that is lost between the entries of a transaction, after others have committed all that it
    // had appended.
    fallback: [
      'core/node/epochs.test.ts',
      'is rolled back when its last entry was never appended, whatever is committed of it',
    ],
  },
  {
    name: 'decrypts-only-into-aligned-buffers',
    rule: 'P1',
    patches: [
      [
        'common/platform/encryption/file-cipher.ts',
        'if (isUnwritten(unit, block))',
        'if (new Uint32Array(unit.buffer, unit.byteOffset + block, 4).every((word) => word === 0))',
      ],
    ],
    // It takes encryption, a cold page and a value larger than a page at once, which each of these suites must combine.
    directed: ['proof/sim/seeds.long.test.ts', 'large values come back from encrypted disks'],
    also: [
      ['migrations/change-columns-oracle.long.test.ts', 'is exact for both releases'],
      ['test/process/mirror/mirror.test.ts', 'a cluster answers as its mirror does'],
    ],
  },
];
