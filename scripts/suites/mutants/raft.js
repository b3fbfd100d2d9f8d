// Deliberate bugs in Raft. Each patch is text that occurs exactly once in a file below src/.

/** @type {import('./catalogue.js').Mutant[]} */
export const raft = [
  {
    name: 'vote-twice',
    rule: 'ES',
    patches: [
      [
        'core/raft/election.ts',
        "if (!request.preVote && (votedForOther || raft.role === 'leader')) return false;",
        "if (!request.preVote && (votedForOther && raft.role === 'leader')) return false;",
      ],
    ],
  },
  {
    name: 'vote-not-stored',
    rule: 'DBA',
    patches: [
      [
        'core/raft/state.ts',
        "operations.push({ kind: 'metadata', term: this.term, vote: this.vote });",
        "operations.push({ kind: 'metadata', term: this.term, vote: 0n });",
      ],
    ],
  },
  {
    name: 'answer-before-term-is-durable',
    rule: 'R4',
    patches: [
      [
        'core/raft/state.ts',
        'const queue = this.durability.metadataDurable ? this.#send : this.#sendAfter;',
        'const queue = this.#send;',
      ],
    ],
  },
  {
    name: 'vote-for-shorter-log',
    rule: 'LC',
    patches: [['core/raft/election.ts', 'return request.lastIndex >= lastIndex;', 'return true;']],
  },
  {
    name: 'vote-ignores-last-term',
    rule: 'LC',
    fallback: ['core/raft/transcript.test.ts', 'votes.txt'],
    profiles: ['network', 'threads', 'mixed'],
    patches: [
      [
        'core/raft/election.ts',
        'if (request.lastTerm !== lastTerm) return request.lastTerm > lastTerm;',
        '',
      ],
    ],
  },
  {
    name: 'own-vote-counts-before-durable',
    rule: 'R1',
    patches: [
      [
        'core/raft/election.ts',
        'const granted = new Set(preVote ? [raft.id] : []);',
        'const granted = new Set([raft.id]);',
      ],
    ],
  },
  {
    name: 'stale-pre-vote-counts',
    rule: 'ES',
    patches: [
      [
        'core/raft/election.ts',
        'if (!matches || !result.granted) return;',
        'if (!result.granted) return;',
      ],
    ],
  },
  {
    name: 'restarted-node-votes-at-once',
    rule: 'M7',
    patches: [
      [
        'core/raft/state.ts',
        'this.noVoteUntil = start.now + noVoteMs;',
        'this.noVoteUntil = start.now;',
      ],
    ],
    fallback: [
      'core/raft/read-leases.test.ts',
      'a leader that restarts in the middle of a handover',
    ],
  },
  {
    name: 'lease-from-the-answers',
    rule: 'M7',
    patches: [['core/raft/read-rounds.ts', 'begunAt + raft.leaseMs', 'raft.now + raft.leaseMs']],
    directed: [
      'core/raft/lease.long.test.ts',
      'begins with the start of the confirmed round, not with its answers',
    ],
  },
  {
    name: 'lease-while-a-timeout-now-is-on-its-way',
    rule: 'M7',
    patches: [['core/raft/read-leases.ts', 'leadership.timeoutNow.size === 0 && ', '']],
    directed: ['core/raft/lease.long.test.ts', 'an order to start an election may be in transit'],
  },
  {
    name: 'lease-remembers-the-newest-timeout-now-only',
    rule: 'M7',
    patches: [
      [
        'core/raft/transfer.ts',
        'leadership.timeoutNow.set(transfer.target, lastIndex);',
        'leadership.timeoutNow.clear(); leadership.timeoutNow.set(transfer.target, lastIndex);',
      ],
    ],
    directed: ['core/raft/lease.long.test.ts', 'that is not the newest'],
  },
  {
    name: 'lease-of-a-leader-that-is-no-voter',
    rule: 'M7',
    patches: [['core/raft/read-leases.ts', ' && raft.isVoter;', ';']],
    directed: ['core/raft/lease.long.test.ts', 'never belongs to a leader that is not a voter'],
  },
  {
    name: 'vote-at-once-after-a-late-higher-term',
    rule: 'M7',
    patches: [
      [
        'core/raft/election.ts',
        'return raft.now - raft.leaderHeardAt < raft.leaderAliveMs;',
        'return raft.leader !== 0n && raft.now - raft.leaderHeardAt < raft.leaderAliveMs;',
      ],
    ],
    directed: [
      'core/raft/lease.long.test.ts',
      'a follower learns late of a higher term without a leader',
    ],
  },
  {
    name: 'leader-that-seems-gone-has-no-lease',
    rule: 'M7',
    patches: [
      [
        'core/raft/election.ts',
        'raft.leaderAliveMs = raft.shortTimeoutMs;',
        'raft.leaderAliveMs = 0;',
      ],
    ],
    directed: ['core/raft/lease.long.test.ts', 'or consider it gone'],
  },
  {
    name: 'lease-of-another-configuration',
    rule: 'M7',
    patches: [
      [
        'core/raft/read-leases.ts',
        'lease?.configurationIndex !== raft.configurations.index',
        'lease === undefined',
      ],
    ],
    directed: ['core/raft/lease.long.test.ts', 'does not outlast a change of the configuration'],
  },
  {
    name: 'lease-with-a-c-node',
    rule: 'M7',
    patches: [['core/node/reads/read-state-writer.ts', 'otherMembers.allQuorate', 'true']],
    directed: ['core/node/reads/read-lease.long.test.ts', 'no member may be a C node'],
  },
  {
    name: 'memory-lets-go-of-what-is-not-durable',
    rule: 'R10',
    profiles: ['disk', 'mixed'],
    patches: [
      [
        'core/raft/state.ts',
        'const index = Math.min(this.commit, this.durability.stored);',
        'const index: number = this.commit;',
      ],
    ],
    fallback: ['core/raft/random-cluster.long.test.ts', 'no invariant breaks'],
  },
  {
    name: 'fetched-entries-for-a-connection-that-broke',
    rule: 'R10',
    patches: [
      [
        'core/raft/progress.ts',
        'this.probeSentAt = Number.NEGATIVE_INFINITY;\n    this.fetching = undefined;',
        'this.probeSentAt = Number.NEGATIVE_INFINITY;',
      ],
    ],
    directed: ['core/raft/catch-up.test.ts', 'an answer that arrives after the connection broke'],
  },
  {
    name: 'heartbeats-that-compare-nothing',
    rule: 'LIVE',
    patches: [
      [
        'core/raft/replication.ts',
        'raft.now - progress.comparedAt < raft.electionTimeoutMs',
        'progress.comparedAt > 0',
      ],
    ],
    directed: ['core/raft/transcript.test.ts', 'snapshot.txt'],
  },
  {
    name: 'timeout-now-ignores-the-log',
    rule: 'M7',
    patches: [
      [
        'core/raft/election.ts',
        'if (current && sameEnd && mayCampaign(raft)) campaign(raft, true);',
        'if (current && (sameEnd || mayCampaign(raft))) campaign(raft, true);',
      ],
    ],
    directed: ['core/raft/transcript.test.ts', 'transfer.txt'],
  },
  {
    name: 'leader-counts-itself-before-durable',
    rule: 'R3',
    patches: [
      [
        'core/raft/leadership.ts',
        'id === raft.id ? raft.durability.stored :',
        'id === raft.id ? raft.log.lastIndex :',
      ],
    ],
  },
  {
    name: 'commit-older-term-by-counting',
    rule: 'R3',
    profiles: ['network', 'threads', 'mixed'],
    patches: [
      [
        'core/raft/leadership.ts',
        'if (index <= raft.commit || index < leadership.firstIndex) return;\n  assert(\n    raft.log.termOf(index) === raft.term,',
        'if (index <= raft.commit) return;\n  assert(\n    raft.log.termOf(index) !== undefined,',
      ],
    ],
    fallback: ['core/raft/transcript.test.ts', 'figure-8.txt'],
  },
  {
    name: 'no-barrier',
    rule: 'R3',
    patches: [
      [
        'core/raft/leadership.ts',
        "raft.append({ term: raft.term, type: 'barrier', data: barrierPayload(raft) });",
        'if (raft.log.lastIndex === 0) raft.log.known(leadership.firstIndex, leadership.firstIndex);',
      ],
    ],
  },
  {
    name: 'commit-without-majority',
    rule: 'QD',
    patches: [
      [
        'core/raft/leadership.ts',
        '2 * reached > matches.length',
        '2 * (reached + 1) > matches.length',
      ],
    ],
  },
  {
    name: 'previous-term-ignored',
    rule: 'LM',
    profiles: ['network', 'threads', 'mixed'],
    patches: [
      [
        'core/raft/follower.ts',
        'if (known !== undefined && known !== previousTerm) {',
        'if (known !== undefined && known > raft.term) {',
      ],
    ],
    fallback: ['core/raft/transcript.test.ts', 'fatal.txt'],
  },
  {
    name: 'conflicting-entries-stay',
    rule: 'LM',
    patches: [
      [
        'core/raft/follower.ts',
        'if (raft.log.termOf(index) === entries[position].term) continue;',
        'if (raft.log.termOf(index) !== undefined) continue;',
      ],
    ],
  },
  {
    name: 'truncate-without-term-check',
    rule: 'NOTRUNC',
    patches: [
      [
        'core/raft/follower.ts',
        'if (raft.log.termOf(index) === entries[position].term) continue;',
        '',
      ],
    ],
  },
  {
    name: 'commit-of-the-leader-not-clamped',
    rule: 'R6',
    profiles: ['network', 'threads', 'mixed'],
    patches: [
      [
        'core/raft/follower.ts',
        'const index = Math.min(raft.leaderCommit, raft.verified, raft.durability.stored) as LogIndex;',
        'const index = Math.min(raft.leaderCommit, raft.log.lastIndex) as LogIndex;',
      ],
    ],
  },
  {
    name: 'acknowledge-what-was-not-compared',
    rule: 'R4',
    profiles: ['network', 'threads', 'mixed'],
    patches: [
      [
        'core/raft/follower.ts',
        'Math.min(raft.durability.stored, raft.verified));',
        'raft.durability.stored);',
      ],
    ],
    fallback: ['core/raft/follower.test.ts', 'acknowledges only entries that were compared'],
  },
  {
    name: 'truncated-write-counts',
    rule: 'R5',
    profiles: ['network', 'threads', 'mixed'],
    patches: [
      [
        'core/raft/durability.ts',
        'for (const batch of this.#inFlight) if (batch.end > end) batch.end = end;',
        '',
      ],
    ],
    fallback: ['core/raft/durability.test.ts', 'completing a truncated write'],
  },
  {
    name: 'two-changes-at-once',
    rule: 'CFG',
    profiles: ['membership', 'mixed'],
    patches: [
      ['core/raft/membership.ts', '    !raft.configurations.committed ||\n', ''],
      [
        'core/raft/membership.ts',
        'assert(\n    raft.configurations.committed,',
        'assert(\n    true,',
      ],
    ],
  },
  {
    name: 'configuration-in-force-when-committed',
    rule: 'CFG',
    profiles: ['membership', 'mixed'],
    patches: [
      [
        'core/raft/configuration-history.ts',
        'this.#known.push({ index, configuration });\n    this.committed = false;\n    this.#refresh();',
        'this.#known.push({ index, configuration });\n    this.committed = false;',
      ],
      [
        'core/raft/configuration-history.ts',
        'this.committed = this.#known.length === 1;\n    return this.committed;',
        'this.committed = this.#known.length === 1;\n    if (this.committed) this.#refresh();\n    return this.committed;',
      ],
    ],
  },
  {
    name: 'snapshot-without-its-configuration',
    rule: 'CFG',
    profiles: ['membership', 'mixed'],
    patches: [
      [
        'core/raft/installation.ts',
        'raft.configurations.reset(configurationIndex, configuration);',
        'raft.configurations.reset(configurationIndex, { members: configuration.members.slice(1) });',
      ],
    ],
  },
  {
    name: 'read-before-own-term-is-committed',
    rule: 'R8',
    patches: [
      ['core/raft/read-rounds.ts', 'if (raft.commit < leadership.firstIndex) return;', ''],
      ['core/raft/read-rounds.ts', 'round.index >= leadership.firstIndex,', 'true,'],
    ],
    fallback: ['core/raft/transcript.test.ts', 'commit-by-counting.txt'],
  },
  {
    name: 'round-without-nonce',
    rule: 'M6',
    profiles: ['network', 'threads', 'mixed'],
    patches: [
      [
        'core/raft/read-rounds.ts',
        'return follower.round >= round.number || follower.match > round.lastIndex;',
        'return follower.round > 0 || follower.match > round.lastIndex;',
      ],
    ],
  },
  {
    name: 'round-without-quorum',
    rule: 'M6',
    profiles: ['network', 'threads', 'mixed'],
    patches: [
      [
        'core/raft/read-rounds.ts',
        'if (!answered) return;',
        'if (!answered && voters.length === 0) return;',
      ],
    ],
  },
  {
    name: 'quarantined-voter-votes',
    rule: 'M15',
    patches: [
      [
        'core/raft/election.ts',
        'if (!raft.quarantined && (ordered || !leaderIsAlive(raft))) {',
        'if (ordered || !leaderIsAlive(raft)) {',
      ],
    ],
    directed: [
      'proof/sim/quarantine.long.test.ts',
      'a voter that lost a part of its log neither votes nor acknowledges',
    ],
  },
];
