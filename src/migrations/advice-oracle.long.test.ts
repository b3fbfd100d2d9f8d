import { expect, test } from 'vitest';
import type { World } from '../../proof/sim/world/world.ts';
import {
  followFence,
  followHolds,
  followRepair,
  followRestart,
} from '../../test/support/migrations/advice/commands.ts';
import { followContract } from '../../test/support/migrations/advice/contracts.ts';
import {
  count,
  Deployments,
  file,
  followed,
  hasValue,
  inPlain,
  rowsOf,
} from '../../test/support/migrations/advice/deployments.ts';
import { followDuplicate } from '../../test/support/migrations/advice/duplicates.ts';
import { followMerge, followOverlap } from '../../test/support/migrations/advice/merges.ts';
import { followSize, SCALES } from '../../test/support/migrations/advice/sizes.ts';
import { seededStory } from '../../test/support/migrations/copies.ts';
import {
  MARKS,
  ordinaryMigration,
  type TangledRelease,
} from '../../test/support/migrations/ordinary-migrations.ts';
import {
  type Fact,
  factsMissingIn,
  factsOf,
  isNamedIn,
} from '../../test/support/migrations/schema-facts.ts';
import { FIRST_SEED, IS_SEARCH, runsOr } from '../../test/support/seeds.ts';
import { checkWithoutCluster } from '../app/index.ts';
import { must } from '../common/base/index.ts';
import { quoteIdentifier, wordsOf } from '../common/sql/index.ts';
import {
  changeColumns,
  defineMigrations,
  type LintFinding,
  type SqlStep,
  type Step,
} from './index.ts';

/*
 * Follows the remedies in findings and errors mechanically. Each must end what it answers, and may lose or change only what
 * its message has named. Plain SQLite says what that is.
 */

/** `QUORATE_RUNS=1000` runs the full search. */
const RELEASES = runsOr(12);
const ONE_NODE = { nodes: 1, addresses: 1 };

// ---- findings ----

/** A generated release, and a finding about it. `match` is that of the remedy's `advice`. */
interface Case {
  readonly seed: number;
  readonly first: SqlStep;
  readonly release: TangledRelease;
  readonly finding: LintFinding;
  readonly match: RegExpExecArray;
}

interface Remedy {
  readonly advice: RegExp;
  /** Returns the migrations that take the place of the release's. Missing if the remedy needs a person's judgement. */
  readonly follow?: (it: Case) => readonly Step[];
  /** What no finding may say afterwards. */
  readonly ends?: RegExp;
  /** An error that the advice has announced. */
  readonly mayFail?: RegExp;
}

/** Follows a remedy by generating the release again without some of its changes. */
function without(...changes: readonly string[]): (it: Case) => SqlStep[] {
  return ({ seed }) => [file('2_next', ordinaryMigration(seed).tangled(changes).sql)];
}

/** Replaces the name that the release's last statement changes. */
function withNewName(line: string, { rename }: TangledRelease): string {
  const words = wordsOf(rename);
  const [from, to] = [words.at(rename.includes(' rename column ') ? -3 : 2), words.at(-1)];
  return wordsOf(line)
    .filter(({ written }) => written === from?.written)
    .reduceRight(
      (text, { start, end }) => text.slice(0, start) + to?.written + text.slice(end),
      line,
    );
}

const MARKED_QTY = '0.75';
const PAUSE = /counts as breaking/;
const NOT_COPIED = ['values left out', 'dropped column'];
/** The changes of the columns for which a column change is advised. One may hide another. */
const OF_DEFINITIONS = [
  'other affinity',
  'default',
  'no default',
  'nullable',
  'not null',
  'same affinity',
  'first default',
];
/** With another order, `select *` swaps values. */
const COMPUTED = [
  'required column',
  'filled column',
  'swapped values',
  'coalesce',
  'some rows',
  'other order',
];

/** All remedies that the findings about generated releases give. Any other fails the test. */
const REMEDIES: Readonly<Record<string, Remedy>> = {
  'kind=expand': {
    advice: /add -- quorate: kind=expand/,
    follow: ({ release }) => [file('2_next', release.sql, { kind: 'expand' })],
    ends: PAUSE,
  },
  'kind=breaking': {
    advice: /add -- quorate: kind=breaking/,
    follow: ({ release }) => [file('2_next', release.sql, { kind: 'breaking' })],
    ends: /older release/,
  },
  'kind=contract': {
    advice: /in a migration of its own and add -- quorate: kind=contract/,
    follow: (it) => [
      ...without('dropped column', 'drop and add column', 'rename table')(it),
      file('3_drop', it.release.dropColumn, { kind: 'contract' }),
    ],
    ends: /it drops .*, which the older release may use/,
  },
  recreate: {
    advice: /add (-- quorate: recreate ?= ?[^;]*)(; for that, move the renames)?/,
    follow: ({ seed, release, match: [, directive, movesRenames] }) => {
      const { sql } = ordinaryMigration(seed).tangled(
        movesRenames ? ['rename column', 'rename table'] : [],
      );
      const renames = movesRenames ? [file('3_rename', release.rename)] : [];
      return [file('2_next', `${directive}\n${sql}`), ...renames];
    },
    ends: /it drops the trigger|is rebuilt without/,
  },
  'column change': {
    advice:
      /Take only the change of this column out .*? the names that apply by then: -- quorate: change=([^;]*)/,
    follow: (it) => {
      const line = withNewName(it.match[1], it.release)
        .replaceAll('NEW_NAME', 'changed')
        .replace('TYPE', 'text');
      const [, old = "'1'"] = /VALUE, (.*) = VALUE/.exec(line) ?? [];
      const filled = line.replace('VALUE', old).replace('VALUE', 'changed');
      const withLine = (text: string): Step[] => [
        ...without(...OF_DEFINITIONS)(it),
        ...changeColumns('3_change', text),
      ];
      // The change has a remedy of its own if the column has an index.
      const refusals = findingsAbout(it.first, withLine(filled));
      const isIndexed = refusals.some(({ text }) => text.includes('add "indexed"'));
      return withLine(isIndexed ? filled.replace(' set ', ' indexed set ') : filled);
    },
    ends: /changes the type|forbids NULL/,
    mayFail: /cannot change .* uses /,
  },
  'own file for the rename': {
    advice: /put the rename into a file of its own/,
    follow: (it) => [
      ...without('rename column', 'rename table')(it),
      file('3_rename', it.release.rename),
    ],
    ends: /old name/,
  },
  'keep the order': { advice: /keep the order/, follow: without('other order'), ends: /order of/ },
  'keep the default': {
    advice: /keep the default of/,
    follow: without('no default'),
    ends: /may not give/,
  },
  'give a default': {
    advice: /a default, or allow NULL/,
    follow: without('required column'),
    ends: /do not give/,
  },
  'default instead of a fill': {
    advice: /give the new column a default instead/,
    follow: without('fill'),
    ends: /it fills/,
  },
  'copy everything': {
    advice: /copy every row and column/,
    follow: without(...NOT_COPIED, ...COMPUTED),
    ends: /computes or selects|without the values/,
  },
  'copy the column': {
    advice: /keep the column in the new table and copy it/,
    follow: without(...NOT_COPIED, 'swapped values'),
    ends: /does not copy/,
  },
  'accept the pause': { advice: /no action is needed/ },
  'accept the loss': { advice: /make sure that the (?:column's|overwritten) values/ },
  'NULL by default': { advice: /let the new column be NULL by default/ },
  'keep a rule': { advice: /add it to the new definition/ },
};

function findingsAbout(first: SqlStep, steps: readonly Step[]): LintFinding[] {
  const migrations = defineMigrations({ entries: [first, ...steps] });
  return checkWithoutCluster([migrations], [new Set(steps.map(({ name }) => name))]);
}

/** A generated JSON index may work only because the release has lost the column's values. Plain SQLite must confirm that. */
function indexesOtherThanJson(error: string, steps: readonly Step[]): boolean {
  const files = steps.flatMap((step) => ('sql' in step ? step.sql : []));
  const isOfIndex = error.includes('malformed JSON; the statement begins with: create index');
  return isOfIndex && inPlain(files, () => true) === undefined;
}

/** Returns what older code would notice: the facts of its tables and columns that differ after the release. */
function noticeable(first: string, { sql }: TangledRelease): Fact[] {
  const [before, after] = [[first], [first, sql]].map((files) => must(inPlain(files, factsOf)));
  const hasQty = new Set(before.flatMap(({ table, subject }) => (subject === 'qty' ? table : [])));
  const isOld = ({ table, subject }: Fact): boolean =>
    before.some((each) => each.table === table) &&
    !/^(?:added|fresh|shop)\b/.test(subject) &&
    // If this new column captures a name, the fence refuses the statement, whatever the kind.
    !(subject === 'qty' && !hasQty.has(table));
  // New foreign keys that only reject rows count as constraint errors, which need no pause.
  const gained = factsMissingIn(before, after).filter(({ kind, value }) => {
    return kind !== 'foreign key' || !value.endsWith('NO ACTION');
  });
  // If a list of allowed values grows or shrinks, the CHECK with the shorter list is the one that starts or stops rejecting rows.
  const checks = [...before, ...after].flatMap(({ kind, subject }) =>
    kind === 'check' ? subject : [],
  );
  const isLongerList = ({ subject }: Fact): boolean =>
    checks.some(
      (shorter) => shorter.endsWith(')') && subject.startsWith(`${shorter.slice(0, -1)},`),
    );
  return [...factsMissingIn(after, before), ...gained].filter(
    (fact) => fact.kind !== 'index' && isOld(fact) && !isLongerList(fact),
  );
}

/** The release serves beside the older one, which keeps its names. */
async function expectNoPause(world: World, first: SqlStep, steps: readonly Step[]): Promise<void> {
  const app = new Deployments(world, 'expanded');
  const old = app.start([first]);
  await old.schema.ready();
  const columns = (await app.facts()).filter(({ kind }) => kind === 'column');
  const next = app.start([first, ...steps]);
  while (next.count('blocked') + next.count('failed') + next.count('serving') === 0)
    await world.sleep(100);
  expect(next.count('blocked'), 'still waits').toBe(0);
  for (const { table, subject } of columns) {
    const [from, column] = [table, subject].map(quoteIdentifier);
    await old.database.query(`select ${from}.${column} from ${from}`);
  }
}

async function followFindings(world: World, seed: number): Promise<void> {
  const generated = ordinaryMigration(seed);
  const release = generated.tangled([]);
  const first = file('1_first', generated.first);
  const findings = findingsAbout(first, [file('2_next', release.sql)]);
  if (findings.some(({ level }) => level === 'error')) return;
  const markedRow = release.markedRow.replace(', 1, 1)', `, ${MARKED_QTY}, 1)`);
  const rows = inPlain([first.sql, markedRow, release.sql], rowsOf);
  if (rows !== undefined) {
    const keeps = [...MARKS, MARKED_QTY].every((mark) => hasValue(rows, mark));
    const isReported = findings.some(({ code }) => code === 'D2');
    // DROP COLUMN is reported even if another column has the same values.
    const isLost = !keeps || release.sql.includes(' drop column ');
    expect(isReported, 'D2 is reported exactly if a column or its values are lost').toBe(isLost);
  }
  for (const finding of findings) {
    const remedies = Object.entries(REMEDIES).filter(([, { advice }]) => advice.test(finding.fix));
    expect(remedies, `an unknown remedy: ${finding.fix}`).not.toEqual([]);
    for (const [name, { advice, follow, ends, mayFail }] of remedies) {
      if (follow === undefined) continue;
      const steps = follow({
        seed,
        first,
        release,
        finding,
        match: must(advice.exec(finding.fix) ?? undefined),
      });
      const left = findingsAbout(first, steps).filter(({ level, text }) => {
        if (level !== 'error') return ends?.test(text);
        return !mayFail?.test(text) && !indexesOtherThanJson(text, [first, ...steps]);
      });
      expect(left, `after "${finding.fix}"`).toEqual([]);
      count(name);
      if (name !== 'kind=expand') continue;
      // A rename changes the subject of every fact.
      const facts = release.rename === '' ? noticeable(first.sql, release) : [];
      const unnamed = facts.filter((fact) => !isNamedIn(`${finding.text} ${finding.fix}`, fact));
      expect(unnamed, `waived by the advice of "${finding.text}"`).toEqual([]);
      await expectNoPause(world, first, steps);
    }
  }
}

/** Adds VACUUM to the release, and removes the statement that S5 points at. */
function followVacuum(_: World, seed: number): Promise<void> {
  const generated = ordinaryMigration(seed);
  const statements = generated.tangled([]).sql.split(';\n');
  const about = (list: readonly string[]): LintFinding[] =>
    findingsAbout(file('1_first', generated.first), [file('2_next', list.join(';\n'))]);
  const written = statements.toSpliced(seed % (statements.length + 1), 0, 'vacuum');
  const { fix, line = 0 } = must(about(written).find(({ code }) => code === 'S5'));
  expect(fix, 'an unknown remedy').toMatch(/^remove the statement/);
  const left = written.toSpliced(line - 1, 1);
  expect(left, `after "${fix}"`).toEqual(statements);
  expect(about(left).map(({ code }) => code)).not.toContain('S5');
  count('S5');
  return Promise.resolve();
}

// ---- errors ----

/** Lists the tables that ROWCOUNT_TRIPWIRE names in `mayLoseRows`, until the release is applied. */
async function followTripwire(world: World, seed: number): Promise<void> {
  const generated = ordinaryMigration(seed);
  const { sql, markedRow, rename } = generated.tangled([]);
  if (rename !== '' || !/delete from|where qty < 4/.test(sql)) return;
  const first = file(
    '1_first',
    `${generated.first}; ${markedRow.replace(', 1, 1)', ', 7, null)')}`,
  );
  const app = new Deployments(world, 'tripped');
  if (await app.run([first])) return;
  const before = await app.rows();
  const mayLoseRows: string[] = [];
  for (;;) {
    const error = await app.run([first, file('2_next', sql, { mayLoseRows })]);
    const [, table] =
      /table (.*) had \d+ rows .* list the table in mayLoseRows/.exec(error?.message ?? '') ?? [];
    if (table === undefined) break;
    expect(mayLoseRows, 'the refusal stays').not.toContain(table);
    mayLoseRows.push(table);
    count('mayLoseRows');
  }
  const after = await app.rows();
  const shrunk = Object.keys(before).filter(
    (table) => (after[table]?.length ?? 0) < before[table].length,
  );
  expect(mayLoseRows).toEqual(expect.arrayContaining(shrunk));
}

const ALWAYS = [
  followFindings,
  followVacuum,
  followTripwire,
  followMerge,
  followOverlap,
  followContract,
];
/** These depend little on the release, so each seed follows one of them. */
const COMMANDS = [followRepair, followHolds, followFence, followRestart, followFence];

test(
  'following a remedy ends the refusal, and loses or changes only what its message has named',
  async () => {
    const faults: string[] = [];
    for (let seed = FIRST_SEED; seed < FIRST_SEED + RELEASES; seed++) {
      const noteFault = (where: string) => (error: Error & { actual?: unknown }) => {
        const { sql, hotFix } = ordinaryMigration(seed).tangled([]);
        const details = JSON.stringify([error.actual, hotFix, sql]).slice(0, 3000);
        faults.push(`seed ${seed}, ${where}: ${error}, with ${details}`);
      };
      const command = COMMANDS[seed % COMMANDS.length];
      const followAll = async (world: World): Promise<void> => {
        for (const follow of [...ALWAYS, command])
          await follow(world, seed).catch(noteFault(follow.name));
      };
      await seededStory(seed, followAll, ONE_NODE).catch(noteFault('the story'));
      await followDuplicate(seed).catch(noteFault('followDuplicate'));
      const scale = SCALES.at(seed % 10);
      if (scale === undefined) continue;
      const settings = { ...ONE_NODE, transactionBytes: scale.transactionBytes };
      await seededStory(seed, (world) => followSize(world, seed, scale), settings).catch(
        noteFault('followSize'),
      );
    }
    if (IS_SEARCH) console.log(followed);
    expect(faults.join('\n')).toBe('');
    const edits = [
      'kind=expand',
      'copy the column',
      'move',
      'renumber',
      'O4',
      'write a late contract again',
      'write a late migration of another form again',
      'generate again',
    ];
    const commands = ['baseline', 'accept-order', 'rerecord', 'repair', 'release'];
    expect(Object.keys(followed)).toEqual(expect.arrayContaining([...edits, ...commands]));
  },
  60_000 + RELEASES * 10_000,
);
