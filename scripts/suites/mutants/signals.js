// Health signals that say something untrue.

const profiles = ['signals'];

/** @type {readonly import('./catalogue.js').Mutant[]} */
export const signals = [
  {
    name: 'hung-disk-goes-unnoticed',
    rule: 'M31',
    patches: [['core/node/health/health-monitor.ts', 'this.#disk.waitMs()', '0']],
    profiles,
  },
  {
    name: 'ready-before-it-has-caught-up',
    rule: 'M31',
    patches: [
      [
        'health/node-readiness.ts',
        "if (condition === 'healthy')",
        "if (condition === 'healthy' || (status.leader && status.health.caughtUpAgeMs === undefined))",
      ],
    ],
    profiles,
  },
  {
    name: 'demoted-member-trusts-its-own-log',
    rule: 'M31',
    patches: [['core/node/local-data.ts', ' && this.applied.index >= this.#spareAt', '']],
    profiles: ['spares'],
  },
  {
    name: 'wiped-member-is-ready-while-it-copies',
    rule: 'M31',
    patches: [['app/members/member-readiness.ts', '|| !isVoteless)', '|| status.id > 0n)']],
    profiles: ['drains'],
  },
  {
    name: 'unhealthy-voter-counts-for-the-disruption-budget',
    rule: 'M31',
    patches: [
      [
        'app/members/member-readiness.ts',
        ".some(isAvailable) ? unhealthy : ''",
        ".some(isAvailable) ? '' : ''",
      ],
    ],
    directed: [
      'app/members/member-readiness.test.ts',
      'a voter whose disk has stalled is unavailable',
    ],
  },
];
