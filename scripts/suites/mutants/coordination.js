// Deliberate bugs in locks, jobs, idempotency keys and change notifications.

/** @type {import('./catalogue.js').Mutant[]} */
export const coordination = [
  {
    name: 'late-holder-writes',
    rule: 'LOCK',
    patches: [
      ['client/coordination/lease.ts', 'const EXPIRY_MS = 15_000;', 'const EXPIRY_MS = -1;'],
      [
        'client/coordination/lease.ts',
        'when not exists (select 1 from __quorate_lock where name = new.name and token = new.token)',
        'when false',
      ],
    ],
    fallback: ['client/coordination/lock.long.test.ts', 'a process that stood still'],
  },
  {
    name: 'job-runs-twice',
    rule: 'ONCE',
    patches: [['client/coordination/job.ts', 'unique (name, time)', 'unique (name, time, token)']],
  },
  {
    name: 'key-is-forgotten',
    rule: 'ONCE',
    patches: [
      ['client/coordination/idempotent-write.ts', 'where key = ?', 'where key = ? and false'],
      [
        'client/coordination/idempotent-write.ts',
        '`insert into __quorate_key',
        '`insert or ignore into __quorate_key',
      ],
    ],
  },
  {
    name: 'change-is-left-out',
    rule: 'TOLD',
    patches: [
      [
        'core/machine/reader/changed-tables.ts',
        'if (name !== SCHEMA && roots',
        'if (name !== SCHEMA && index % 5 !== 0 && roots',
      ],
    ],
    fallback: ['core/machine/reader/changed-tables.long.test.ts', 'no change is left out'],
  },
];
