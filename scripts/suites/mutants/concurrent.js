// Bugs in concurrent transactions (M35).
const profiles = ['concurrent'];
const clientDraft = 'client/concurrent/client-draft.ts';
const lagWatch = 'client/in-process/lag-watch.ts';

/** @type {readonly import('./catalogue.js').Mutant[]} */
export const concurrent = [
  {
    name: 'draft-is-replayed-without-comparison',
    rule: 'M35',
    profiles,
    patches: [
      [
        'core/machine/statement/steps.ts',
        'if (difference !== undefined) throw conflictAt(step.sql, difference);',
        '',
      ],
    ],
  },
  {
    name: 'draft-begins-unconfirmed-in-the-program',
    rule: 'M35',
    profiles,
    patches: [
      [lagWatch, "this.#node.confirm('linearizable', resolve)", 'resolve(this.#node.applied)'],
    ],
  },
  {
    name: 'draft-begins-unconfirmed-at-the-node',
    rule: 'M35',
    profiles,
    patches: [
      [
        'core/node/requests/drafts/draft-request.ts',
        "node.reads.confirm('linearizable', (index) => {",
        'void Promise.resolve(logIndex(0)).then((index) => {',
      ],
    ],
  },
  {
    name: 'draft-commits-into-a-new-database',
    rule: 'M35',
    profiles,
    patches: [['core/machine/writer/replay.ts', 'work.baseIndex < database.createdAt', 'false']],
  },
  {
    name: 'draft-keeps-its-pages',
    rule: 'M35',
    profiles,
    patches: [[clientDraft, 'this.#local?.end();', '']],
  },
];
