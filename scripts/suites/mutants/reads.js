// Deliberate bugs in reads that one other voter confirms, and in read leases.

const leases = 'core/raft/read-leases.ts';
const writer = 'core/node/reads/read-state-writer.ts';
const pending = 'core/node/requests/pending-request.ts';
const clientLoan = 'core/node/requests/client-loan.ts';
const slowThread = 'core/node/slow-sql-thread.test.ts';
const rules = 'core/raft/read-leases.test.ts';
const profiles = ['reads'];
/** This profile keeps a deposed leader answering for long enough. */
const deposing = ['slow-statements'];
const ofClient = 'client/links/follower-confirmed-reads.ts';
const ofReplica = 'core/node/reads/two-voters.ts';
const confirmed = 'test/paths/confirmed-reads.long.test.ts';
/** @type {[string, string, string]} */
const anyTerm = ['common/voters/voter-links.ts', 'answer?.term === term', 'answer !== undefined'];

/** @type {import('./catalogue.js').Mutant[]} */
export const reads = [
  {
    name: 'reads-confirmed-by-a-voter-of-another-term',
    rule: 'M25',
    profiles,
    patches: [anyTerm],
    fallback: ['core/node/reads/other-voter.test.ts', 'the answer of a voter in term'],
  },
  {
    name: 'reads-with-a-term-that-is-published-late',
    rule: 'M25',
    profiles,
    patches: [
      [
        writer,
        'if (!isSame) this.reset();',
        'if (!isSame) options.clock.after(20, () => this.reset());',
      ],
      [
        writer,
        'isRead && this.#mayLease ? raft.leasedUntil : NEVER',
        '!isSame ? this.#until : isRead && this.#mayLease ? raft.leasedUntil : NEVER',
      ],
    ],
    fallback: ['core/node/reads/read-state-writer.test.ts', 'other threads see a new term'],
  },
  {
    name: 'reads-confirmed-before-the-own-term-commits',
    rule: 'M25',
    profiles,
    patches: [[leases, ' && raft.commit >= leadership.firstIndex;', ' && !!leadership;']],
    fallback: [rules, 'has committed nothing in its term'],
  },
  {
    name: 'reads-confirmed-by-two-of-five',
    rule: 'M25',
    profiles: ['network'],
    patches: [[leases, 'configurations.voters.length !== 3', 'configurations.voters.length < 3']],
    fallback: [rules, 'do not exist among the voters'],
  },
  {
    name: 'reads-confirmed-by-a-demoted-voter',
    rule: 'M25',
    profiles,
    patches: [[leases, "role === 'voter' && id !== raft.id", 'id !== raft.id']],
    fallback: [rules, 'has not yet heard of its demotion'],
  },
  {
    name: 'reads-before-the-confirmed-index-is-applied',
    rule: 'M25',
    profiles,
    patches: [
      ['core/node/reads/application-reads.ts', 'covers(proof, replicaAt(applied()))', 'index >= 0'],
    ],
  },
  {
    name: 'reads-client-ignores-the-follower',
    rule: 'M38',
    profiles: deposing,
    patches: [
      [ofClient, 'let isConfirmed = false;', 'let isConfirmed = true;'],
      [ofClient, 'isConfirmed = follower !== undefined;', ''],
    ],
    fallback: [confirmed, 'a follower that is silent confirms nothing'],
  },
  {
    name: 'reads-share-a-question-that-was-sent-before-them',
    rule: 'M38',
    profiles: deposing,
    patches: [[ofClient, 'this.#next = undefined;', '']],
    fallback: [confirmed, 'reads that begin together do not share the question of earlier ones'],
  },
  {
    name: 'reads-transaction-moves-without-its-version',
    rule: 'M36',
    patches: [
      [
        'core/node/requests/consensus-snapshot.ts',
        'snapshot.leave() ?? 0',
        '0 * (snapshot.leave() ?? 0)',
      ],
    ],
    directed: ['test/paths/read-transactions.test.ts', 'the snapshot outlasts a move for'],
  },
  {
    name: 'reads-replica-ignores-the-follower',
    rule: 'M38',
    profiles: deposing,
    patches: [
      [ofReplica, 'follower === confirming && ofLeader.has(follower)', 'ofLeader.has(follower)'],
    ],
    fallback: [confirmed, 'a follower that is silent confirms nothing'],
  },
  {
    name: 'reads-follower-confirms-in-any-term',
    rule: 'M38',
    patches: [anyTerm],
    directed: [confirmed, 'no answer of an earlier term'],
  },
  {
    name: 'reads-client-takes-a-round-of-any-term',
    rule: 'M38',
    patches: [
      [
        ofClient,
        '(await link.leadership(call)).term === term',
        '(await link.leadership(call)).term > 0',
      ],
    ],
    directed: [confirmed, 'a round of a later term confirms no answer'],
  },
  {
    name: 'reads-client-names-a-former-voter',
    rule: 'M38',
    patches: [
      ['core/node/read-index.ts', 'followers.length > 0 && areVoters', 'voters.length > 0'],
    ],
    directed: [confirmed, 'a follower that has been replaced'],
  },
  {
    name: 'reads-replica-names-a-former-voter',
    rule: 'M38',
    patches: [
      [
        'core/node/reads/read-lease.ts',
        'if (quorum.partners.some(',
        'if (quorum.isLeader || quorum.partners.some(',
      ],
    ],
    directed: [confirmed, 'a follower that has been replaced'],
  },
  {
    name: 'reads-confirmed-by-another-cluster',
    rule: 'M38',
    patches: [['core/node/reads/read-lease.ts', ' || this.#node.cluster.differs(cluster)', '']],
    directed: [confirmed, 'a node of another cluster confirms nothing'],
  },
  {
    name: 'reads-client-reports-an-unconfirmed-error',
    rule: 'M38',
    patches: [[ofClient, 'if (!(error instanceof QuorateError)) throw error;', 'throw error;']],
    directed: [confirmed, 'an error of a deposed leader is not reported'],
  },
  {
    name: 'reads-for-a-client-skip-what-is-not-published',
    rule: 'M38',
    profiles: deposing,
    patches: [
      ['core/node/read-index.ts', '{ term, index: raft.commit }', '{ term, index: logIndex(0) }'],
    ],
    fallback: [confirmed, 'a commit that the leader has not published yet'],
  },
  {
    name: 'reads-leader-is-alone-beside-another-voter',
    rule: 'M39',
    patches: [
      [leases, ' && raft.isOnlyVoter && ', ' && raft.configurations.voters.length < 3 && '],
    ],
    directed: [confirmed, 'once there is another voter'],
  },
  {
    name: 'reads-commit-passes-a-holder',
    rule: 'R11',
    profiles,
    patches: [['core/raft/leadership.ts', 'raft.leaseHolders.size > 0', 'false']],
  },
  {
    name: 'reads-holder-is-dropped-with-its-progress',
    rule: 'R11',
    profiles,
    patches: [
      [
        'core/raft/replication.ts',
        'if (!subscribers.has(id)) progress.delete(id);',
        'if (!subscribers.has(id)) { progress.delete(id); raft.leaseHolders.delete(id); }',
      ],
    ],
    fallback: [rules, 'when the holder is removed'],
  },
  {
    name: 'reads-stalled-holder-keeps-its-lease',
    rule: 'R11',
    patches: [[leases, 'lacksSince + raft.promiseMs', 'raft.now + raft.promiseMs']],
    directed: [rules, 'keeps asking with a stalled disk'],
  },
  {
    name: 'reads-old-leader-votes-at-once',
    rule: 'R12',
    profiles,
    patches: [[leases, 'if (id !== candidate) at = Math.max(at, until);', 'void [id, until];']],
    fallback: [rules, 'delays a handover until it has ended'],
  },
  {
    name: 'reads-restarted-leader-obeys-its-own-order',
    rule: 'R12',
    patches: [[leases, 'let at = raft.noVoteUntil;', 'let at = 0;']],
    directed: [rules, 'restarts in the middle of a handover'],
  },
  {
    name: 'reads-lease-from-the-answer',
    rule: 'M26',
    profiles,
    patches: [
      ['core/node/reads/read-lease.ts', 'until: now + leaseMs - overMs', 'until: now + leaseMs'],
    ],
  },
  {
    name: 'reads-lease-without-a-margin-for-clocks',
    rule: 'M26',
    profiles,
    patches: [
      ['core/node/reads/read-lease.ts', 'const USED_SHARE = 2 / 3;', 'const USED_SHARE = 1;'],
    ],
    fallback: ['core/node/reads/read-lease.long.test.ts', 'ends before the promise'],
  },
  {
    name: 'reads-lease-outlasts-its-term',
    rule: 'M26',
    profiles,
    patches: [[leases, 'followerLease?.term === raft.term && ', '']],
    fallback: ['core/raft/read-leases.test.ts', 'is recalled by the vote request of a handover'],
  },
  {
    name: 'reads-follower-promises-more-than-it-keeps',
    rule: 'M26',
    patches: [[leases, 'Math.min(raft.shortTimeoutMs, raft.promiseMs)', 'raft.promiseMs']],
    directed: [rules, 'is as long as that follower refuses votes'],
  },
  {
    name: 'reads-lease-covers-only-what-is-known-committed',
    rule: 'M26',
    profiles,
    patches: [
      ['core/raft/raft.ts', 'Math.max(this.commit, acknowledged, ', 'Math.max(this.commit, '],
    ],
  },
  {
    name: 'reads-lease-forgets-the-commit-index-of-its-grant',
    rule: 'M26',
    profiles,
    patches: [['core/raft/raft.ts', 'this.followerLease?.commit ?? 0', '0']],
    fallback: [rules, 'that the holder still lacks'],
  },
  {
    name: 'reads-skip-entries-with-their-pages',
    rule: 'M26',
    profiles,
    patches: [
      [writer, 'this.#shared.listPages(index, command.database, command.pageNumbers);', ';'],
    ],
  },
  {
    name: 'reads-skip-the-end-of-a-large-transaction',
    rule: 'M26',
    profiles,
    patches: [[writer, ' || isPartOfTransaction(data)', '']],
    fallback: [
      'core/node/reads/read-state-writer.test.ts',
      'the last entry of a large transaction',
    ],
  },
  {
    name: 'reads-forget-cached-pages',
    rule: 'M26',
    profiles,
    patches: [
      [
        'core/pages/fork-store.ts',
        '    version.pages = pages;\n    version.schema = schema;',
        '    this.memory.read = [];\n    version.pages = pages;\n    version.schema = schema;',
      ],
    ],
    fallback: ['core/engine/fork-store.test.ts', 'has taken from the cache'],
  },
  {
    name: 'reads-lease-ignores-the-wall-clock',
    rule: 'M26',
    patches: [
      [
        'core/node/shared-reads/shared-read-state.ts',
        ' && this.#clock.wallMs() < state.wallUntil',
        '',
      ],
    ],
    directed: ['core/node/shared-reads/shared-read-state.test.ts', 'when its host was suspended'],
  },
  {
    name: 'proof-deferred-transaction-reads-what-is-published',
    rule: 'M29',
    profiles: ['slow-statements'],
    patches: [
      [
        'core/node/requests/consensus-transaction.ts',
        'if (this.#context.node.seals.appendedSince(this.#epoch, database, index)) return false;',
        '',
      ],
    ],
    fallback: [slowThread, 'a deferred transaction sees a commit'],
  },
  {
    name: 'proof-any-lease-covers-any-answer',
    rule: 'M29',
    profiles: ['slow-statements'],
    patches: [
      [pending, 'this.#node.reads.leased() :', 'this.#node.reads.leased() && ANY_VERSION :'],
    ],
    fallback: [slowThread, 'although the node has a lease as a follower'],
  },
  {
    name: 'proof-of-a-later-term-covers-an-answer',
    rule: 'M29',
    profiles: ['slow-statements'],
    patches: [[pending, 'this.proof = proof;', 'this.proof = { ...proof, term: this.term };']],
    fallback: [slowThread, 'although the node leads again'],
  },
  {
    name: 'proof-outlives-its-transaction-with-a-kept-lock',
    rule: 'M29',
    patches: [[clientLoan, 'if (session !== undefined) session.proof = undefined;', '']],
    directed: [slowThread, 'does not inherit a proof'],
  },
];
