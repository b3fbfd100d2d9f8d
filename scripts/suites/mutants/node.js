// Deliberate bugs between COMMIT and replication: epochs, outcomes, the output gate, reads.

/** @type {import('./catalogue.js').Mutant[]} */
export const node = [
  {
    name: 'fate-decided-by-truncation',
    rule: 'M1',
    patches: [
      [
        'core/node/requests/seal-tracker.ts',
        'current.databases.get(seal.database)?.undecided.set(seal.sequence, query);',
        'if (query.outcome !== undefined) return;',
      ],
    ],
  },
  {
    name: 'propose-without-epoch-check',
    rule: 'M2',
    profiles: ['threads', 'network', 'mixed'],
    patches: [
      [
        'core/node/epochs.ts',
        'if (!this.isCurrent(seal.epoch)) return;\n    this.#queue.push(seal);',
        'if (!this.isActive) return;\n    this.#queue.push(seal);',
      ],
      [
        'core/node/requests/seal-tracker.ts',
        'if (current === undefined || current.epoch !== epoch) return false;',
        'if (current === undefined) return false;',
      ],
    ],
    // The state machine learns of the end of an epoch before it applies the next barrier. So an old seal meets a new
    // epoch only after a refused proposal, as when a transfer fails, and it must be the first seal of its database.
    fallback: ['core/node/epochs.test.ts', 'even if it is the first of its database'],
  },
  {
    name: 'epoch-begins-before-everything-is-applied',
    rule: 'N1',
    patches: [
      [
        'core/node/epochs.ts',
        'applied.when(raft.log.lastIndex, () => {\n      if (!localData.applyQueue.flush()) {',
        'applied.when(0 as LogIndex, () => {\n      if (!localData.applyQueue.flush() && localData.applied.index === 0) {',
      ],
    ],
  },
  {
    name: 'pages-of-a-lost-leadership-stay',
    rule: 'M2',
    patches: [
      ['core/machine/replication/cluster-state.ts', '      database.store.revert();\n', ''],
      [
        'core/machine/replication/cluster-state.ts',
        "assert(!database.store.speculative, 'uncommitted changes remain after a revert');",
        '',
      ],
    ],
  },
  {
    name: 'connections-stay-after-revert',
    rule: 'M3',
    profiles: ['threads', 'network', 'mixed'],
    patches: [
      [
        'core/machine/replication/cluster-state.ts',
        'state.engine.closeAll();\n    for (const database of state.databases.values()) {\n      database.forgetConnections();\n',
        'for (const database of state.databases.values()) {\n',
      ],
    ],
    fallback: [
      'core/machine/replication/leadership.test.ts',
      'closes connections, so that no schema cache outlives it',
    ],
  },
  {
    name: 'writes-leave-before-commitment',
    rule: 'M5',
    patches: [
      [
        'core/node/requests/seal-tracker.ts',
        "const PENDING: CommitState = { state: 'pending' };",
        "const PENDING: CommitState = { state: 'published', index: 0 as LogIndex };",
      ],
    ],
  },
  {
    name: 'gate-ignores-errors',
    rule: 'M5',
    profiles: ['threads', 'network', 'mixed'],
    patches: [
      [
        'core/node/requests/answer-gate.ts',
        'const commitState = this.#seals.stateOf(answer.observed);',
        "const commitState = answer.end?.kind === 'failed' ? ({ state: 'published', index: 0 as LogIndex } as const) : this.#seals.stateOf(answer.observed);",
      ],
    ],
    fallback: [
      'core/node/requests/pending-request.test.ts',
      'whose first statement is committed is not reported as rolled back',
    ],
  },
  {
    name: 'gate-ignores-writes-that-change-nothing',
    rule: 'M5',
    profiles: ['disk', 'threads', 'mixed'],
    patches: [
      [
        'core/machine/writer/machine-state.ts',
        'if (database.store.unsealedPages > 0) {\n      return this.speculative(database, database.sequence + 1, false);\n    }\n    if (database.inFlight.length > 0) return this.speculative(database, database.sequence, false);\n',
        'if (database.deleting) return this.speculative(database, database.sequence, false);\n',
      ],
    ],
  },
  {
    name: 'gate-without-confirmation',
    rule: 'N4',
    profiles: ['threads', 'network', 'mixed'],
    patches: [
      [
        'core/node/requests/answer-gate.ts',
        'if (!hasWritten(answer) && !covers(held.proof, held)) {',
        'if (!hasWritten(answer) && !covers(held.proof ?? held, held)) {',
      ],
    ],
  },
  {
    name: 'transactions-change-threads-and-versions',
    rule: 'M4',
    profiles: ['network', 'threads', 'mixed'],
    patches: [
      [
        'core/machine/writer/executor.ts',
        'connection.readAt(version, () => connection.execute(START_READ));',
        'database.store.release(version);',
      ],
    ],
  },
  {
    name: 'transactions-without-confirmation',
    rule: 'M6',
    profiles: ['network', 'threads', 'mixed'],
    patches: [
      [
        'core/node/requests/pending-request.ts',
        'this.proof ??= session.proof;',
        'this.proof ??= ANY_VERSION;',
      ],
    ],
  },
  {
    name: 'follower-reads-before-it-has-applied',
    rule: 'LIN',
    patches: [
      [
        'core/node/requests/waiting-read.ts',
        'else runUnder(proof, read);',
        'else runUnder(ANY_VERSION, read);',
      ],
    ],
  },
  {
    name: 'leader-reads-before-it-has-applied',
    rule: 'LIN',
    patches: [
      [
        'core/node/requests/waiting-read.ts',
        'read.whenApplied(raft.commit);',
        'read.whenApplied(0 as LogIndex);',
      ],
    ],
    fallback: [
      'core/node/slow-sql-thread.test.ts',
      'reader sees a commit that the SQL thread has not received yet',
    ],
  },
  {
    name: 'session-reads-any-version',
    rule: 'RYW',
    patches: [
      [
        'core/node/requests/waiting-read.ts',
        'runUnder({ term: NO_TERM, index: read.request.minimumIndex }, read);',
        'runUnder(ANY_VERSION, read);',
      ],
    ],
  },
  {
    name: 'cut-off-leader-answers-sessions',
    rule: 'RYW',
    directed: ['core/node/sql-cluster.long.test.ts', 'does not answer a session that has written'],
    patches: [
      [
        'core/node/requests/routing.ts',
        "consistency === 'local' || (consistency === 'session' && reached);",
        "consistency === 'local' || (consistency === 'session' && reached !== undefined);",
      ],
    ],
  },
  {
    name: 'aborted-session-goes-on',
    rule: 'M12',
    patches: [
      [
        'core/machine/writer/executor.ts',
        'if (session.aborted !== undefined) return this.#whileAborted(job);',
        'if (session.aborted !== undefined) session.aborted = undefined;',
      ],
    ],
    directed: [
      'core/machine/writer/transactions.test.ts',
      'end an idle transaction; nothing runs until ROLLBACK',
    ],
  },
  {
    name: 'lost-transaction-keeps-the-write-slot',
    rule: 'M12',
    patches: [
      [
        'core/machine/writer/transactions.ts',
        "if (ownConnection?.closed === false && !ownConnection.autocommit) {\n      ownConnection.execute('ROLLBACK');\n    }",
        "if (ownConnection?.closed === true) ownConnection.execute('ROLLBACK');",
      ],
    ],
  },
  {
    name: 'non-members-are-heard-unasked',
    rule: 'M20',
    profiles: ['two-clusters'],
    patches: [
      [
        'core/node/peers/incoming-streams.ts',
        'const isKnown = this.#isKnown();',
        'const isKnown = true;',
      ],
      [
        'core/node/peers/incoming-streams.ts',
        'if (!this.#listsThisNode) this.destroy();\n    return this.#listsThisNode;',
        'return true;',
      ],
    ],
  },
  {
    name: 'newcomer-follows-anybody',
    rule: 'M20',
    profiles: ['two-clusters'],
    patches: [
      [
        'core/node/peers/incoming-streams.ts',
        "if (role === 'none') {",
        "if (role === 'none' && raft.log.lastIndex > 0) {",
      ],
    ],
  },
  {
    name: 'only-voter-hears-non-members',
    rule: 'M20',
    patches: [
      [
        'core/node/peers/incoming-streams.ts',
        'if (this.#node.raft.knowsAllLeaders) {',
        "if (this.#node.raft.knowsAllLeaders && this.from.address === '') {",
      ],
    ],
    directed: [
      'core/node/two-clusters.long.test.ts',
      'the lost members of a cluster that was continued with one voter',
    ],
  },
  {
    name: 'messages-to-whoever-answers',
    rule: 'M20',
    patches: [
      [
        'core/node/peers/dialler.ts',
        'await this.#greet(id, address);\n    if (found === id)',
        'await this.#greet(id, address);\n    if (found !== 0n)',
      ],
    ],
    directed: [
      'core/node/peers/transport.test.ts',
      'never when another node has its address by now',
    ],
  },
  {
    name: 'read-index-of-whoever-answers',
    rule: 'M20',
    patches: [['core/node/peers/leader-link.ts', 'if (id !== this.#leader.id)', 'if (id === 0n)']],
    directed: ['core/node/two-clusters.long.test.ts', 'a follower takes no read index from a node'],
  },
];
