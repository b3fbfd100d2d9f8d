// Bugs in bootstrapping a cluster from a list of peers.
const RULES = 'core/node/bootstrap/rules.ts';
const SIMULATED = ['proof/sim/peers.long.test.ts', 'peers create one cluster and never a second'];

/** @type {import('./catalogue.js').Mutant[]} */
export const bootstrap = [
  {
    name: 'bootstrap-with-a-majority-of-peers',
    rule: 'M27',
    patches: [[RULES, 'if (silent.length > 0)', 'if (2 * silent.length >= all.length)']],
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
    patches: [['core/node/bootstrap/peer-bootstrap.ts', ' && step.ids === emptyBefore', '']],
    directed: ['core/node/bootstrap/peer-bootstrap.test.ts', 'answers of a single round'],
  },
];
