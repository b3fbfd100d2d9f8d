// Deliberate bugs in schema migrations: the fence, the barrier, the history and the backfill.

const profiles = ['migrations'];
const ONLINE = 'core/schema/online/online-migrations.long.test.ts';

/** Ends the transaction, sends it to the log, and continues in another one. */
const APART =
  "work.connection.execute('COMMIT'); work.state.sealer.sealAll(); work.connection.execute('BEGIN IMMEDIATE');";

/** @type {import('./catalogue.js').Mutant[]} */
export const schema = [
  {
    name: 'fence-checked-at-open-only',
    rule: 'MI1',
    profiles,
    patches: [
      [
        'core/schema/fence/schema-fence.ts',
        '  #schema = -1;\n',
        '  #schema = -1;\n  readonly #admitted = new Set<string>();\n',
      ],
      [
        'core/schema/fence/schema-fence.ts',
        '    let access = this.#accessCache.get(declaration);',
        '    if (this.#admitted.has(declaration)) return undefined;\n    let access = this.#accessCache.get(declaration);',
      ],
      [
        'core/schema/fence/schema-fence.ts',
        '    return writes ? access.write : access.read;',
        '    if (declaration.length > 30 && access.write === undefined) this.#admitted.add(declaration);\n    return writes ? access.write : access.read;',
      ],
    ],
  },
  {
    name: 'barrier-in-a-separate-transaction',
    rule: 'MI4',
    fallback: ['core/schema/migration/migration.test.ts', 'registers between two requests'],
    profiles,
    patches: [
      [
        'core/machine/writer/migrations/migration-attempts.ts',
        'const LAST_WORD_MS = 1_000;\n',
        'const LAST_WORD_MS = 1_000;\nconst opened = new WeakMap<object, Set<string>>();\n',
      ],
      [
        'core/machine/writer/migrations/migration-attempts.ts',
        `  const answer = noteAttempt(work, request, sqlChecksum(request.sql));
  if (answer !== undefined) return answer;
`,
        `  const key = \`\${request.manifest} \${request.name}\`;
  const known = opened.get(work.state) ?? new Set<string>();
  if (!known.has(key)) {
    const applied = noteAttempt(work, request, sqlChecksum(request.sql));
    if (applied !== undefined) return applied;
    opened.set(work.state, known.add(key));
    throw new QuorateError('MIGRATION_BLOCKED', 'the barrier is open: once more');
  }
`,
      ],
      [
        'core/machine/writer/migrations/migration-attempts.ts',
        'readiness(store, situation, program, effective, presence, attemptsMax, ignored)',
        `readiness(store, situation, program, effective, attemptsMax > ATTEMPTS_MAX ? {
      ...participants.presence(),
      members: new Map<string, string>(),
      silentMs: () => Number.POSITIVE_INFINITY,
    } : participants.presence(), attemptsMax, ignored)`,
      ],
    ],
  },
  {
    name: 'older-release-gets-new-names',
    rule: 'MI13',
    profiles,
    patches: [
      [
        'core/schema/migration/renames/naming.ts',
        'return oldNames(renamesAfter(appliedRenames(sql), knows));',
        'return eitherNames([renamesAfter(appliedRenames(sql), knows)]);',
      ],
    ],
  },
  {
    name: 'judged-without-the-schema',
    rule: 'MI15',
    profiles,
    patches: [
      [
        'core/schema/migration/compatibility.ts',
        '...this.#schemaObjections(after, step),',
        '...this.#schemaObjections(after, step).slice(0, 0),',
      ],
    ],
  },
  {
    name: 'no-chain-check',
    rule: 'MI1',
    profiles,
    patches: [
      [
        'common/migration-rules/release-compatibility.ts',
        'chain !== undefined && program.chain(common) !== chain',
        'chain !== undefined && program.chain(common) === undefined',
      ],
    ],
  },
  {
    name: 'history-outside-the-transaction',
    rule: 'MI6',
    profiles,
    patches: [
      [
        'core/schema/migration/schema-transaction.ts',
        'script: SchemaScript): MigrationReport {\n',
        'script: SchemaScript, between: () => void = () => undefined): MigrationReport {\n',
      ],
      [
        'core/schema/migration/schema-transaction.ts',
        '  return beginScript(context, script).finish();\n',
        '  const transaction = beginScript(context, script);\n  between();\n  return transaction.finish();\n',
      ],
      [
        'core/machine/writer/migrations/migration-attempts.ts',
        'applyScript({ ...context, prepared, untimed }, script);',
        `applyScript({ ...context, prepared, untimed }, script, () => { ${APART} });`,
      ],
    ],
  },
  {
    name: 'cursor-outside-the-batch',
    rule: 'MI11',
    profiles,
    patches: [
      [
        'core/schema/migration/backfill.ts',
        '  changeRange: RangeChange,\n): BatchReport {',
        '  changeRange: RangeChange,\n  between: () => void = () => undefined,\n): BatchReport {',
      ],
      [
        'core/schema/migration/backfill.ts',
        '  if (range?.isOver === false) {\n',
        '  if (range?.isOver === false) {\n    between();\n',
      ],
      [
        'core/schema/migration/schema-transaction.ts',
        'runBackfill(store, entry, batch, step)',
        'runBackfill(store, entry, batch, step, context.between)',
      ],
      [
        'core/schema/migration/context.ts',
        '  readonly prepared?: PreparedWork | undefined;\n',
        '  readonly prepared?: PreparedWork | undefined;\n  readonly between?: () => void;\n',
      ],
      [
        'core/machine/writer/migrations/online-attempts.ts',
        'backfill(context, request);',
        `backfill({ ...context, between: () => { ${APART} } }, request);`,
      ],
    ],
  },
  {
    name: 'running-attempt-is-shown-as-failed',
    rule: 'MI18',
    profiles,
    patches: [
      [
        'common/migration-rules/situation.ts',
        'return new SchemaTables(this.#rows, attempts);',
        'return new SchemaTables(this.#rows, attempts.slice(0, 0));',
      ],
    ],
  },
  {
    name: 'online-copy-misses-overflow-pages',
    rule: 'MI17',
    patches: [
      ['core/schema/online/copied-pages.ts', '      this.#parents[page] = node.page;\n', ''],
    ],
    directed: [ONLINE, 'is caught if it changes only an overflow page'],
  },
  {
    name: 'online-copy-is-not-compared',
    rule: 'MI17',
    patches: [
      [
        'core/schema/online/comparison.ts',
        'if (missed !== undefined) throw',
        'if (missed?.length === 0) throw',
      ],
    ],
    directed: [ONLINE, 'is found by the comparison'],
  },
];
