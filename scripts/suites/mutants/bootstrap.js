// Bugs in bootstrapping a cluster, from a list of peers or alone.
const RULES = 'core/node/bootstrap/next-step.ts';
const BOOTSTRAP = 'core/node/bootstrap/peer-bootstrap.ts';
const TESTS = 'proof/sim/peers.long.test.ts';
const SIMULATED = [TESTS, 'peers create one cluster and never a second'];
const RESTORED = [TESTS, 'of several restored directories'];
const NEW_DISK = ['proof/sim/new-disk.long.test.ts', 'a member with a new disk'];

/** @type {import('./catalogue.js').Mutant[]} */
export const bootstrap = [
  {
    name: 'bootstrap-with-a-majority-of-peers',
    rule: 'M27',
    patches: [
      [
        RULES,
        'silent.length > 0) return wait(allMust',
        '2 * silent.length >= answers.size) return wait(allMust',
      ],
    ],
    directed: SIMULATED,
  },
  {
    name: 'bootstrap-by-a-wiped-founder',
    rule: 'M27',
    patches: [[RULES, 'bootstrap?.founder);', 'bootstrap?.founder && founder);']],
    directed: SIMULATED,
  },
  {
    name: 'bootstrap-after-one-round',
    rule: 'M27',
    patches: [[BOOTSTRAP, 'step.ids !== emptyBefore || step.founder', 'step.founder']],
    directed: ['core/node/bootstrap/peer-bootstrap.test.ts', 'answers of a single round'],
  },
  {
    name: 'restored-node-leads-at-once',
    rule: 'M27',
    patches: [['core/raft/election.ts', '!raft.isHeld &&', '']],
    directed: RESTORED,
  },
  {
    name: 'restored-node-ignores-silent-peers',
    rule: 'M27',
    patches: [['core/node/directory.ts', 'recovered.term <= 1', 'recovered.term < 1']],
    directed: RESTORED,
  },
  {
    name: 'restored-node-ignores-another',
    rule: 'M27',
    patches: [[RULES, 'if (rivals.length > 0)', 'if (rivals.length > 9)']],
    directed: RESTORED,
  },
  {
    name: 'restored-node-ignores-a-cluster',
    rule: 'M27',
    patches: [[RULES, 'if (members.length > 0)', 'if (members.length > 9)']],
    directed: RESTORED,
  },
  {
    name: 'restored-node-needs-no-acceptance',
    rule: 'M27',
    patches: [[RULES, "return accept(id, ofKind(answers, 'empty'));", 'return accept(id, []);']],
    directed: ['core/node/bootstrap/peer-bootstrap.test.ts', 'a restored node leads only'],
  },
  {
    name: 'peer-leaves-the-bootstrap-for-good',
    rule: 'M27',
    patches: [
      [
        BOOTSTRAP,
        "if (outcome === 'join') return;",
        "if (outcome === 'join') return void this.stop();",
      ],
    ],
    directed: [TESTS, 'any disk call of an empty founder'],
  },
  {
    name: 'lone-node-ignores-its-callers',
    rule: 'ACK',
    patches: [
      ['app/start/address-claims.ts', 'if (!isClaimed ||', 'if (isClaimed !== undefined ||'],
    ],
    directed: NEW_DISK,
  },
  {
    name: 'nobody-calls-a-missing-member',
    rule: 'ACK',
    patches: [['app/members/roll-call.ts', 'if (!this.#calls.has(address))', 'if (false)']],
    directed: NEW_DISK,
  },
];
