import { expect } from 'vitest';
import type { World } from '../../../../proof/sim/world/world.ts';
import { must, SeededRandom } from '../../../../src/common/base/index.ts';
import {
  defineMigrations,
  type LintFinding,
  planMigrations,
  type SqlStep,
  type Step,
} from '../../../../src/migrations/index.ts';
import { picker } from '../../picker.ts';
import { type Branches, FIXED, ordinaryMigration } from '../ordinary-migrations.ts';
import { factsMissingIn, factsOf } from '../schema-facts.ts';
import { followAcceptance, rerecord } from './commands.ts';
import { count, Deployments, definitionsOf, file, hasValue, inPlain } from './deployments.ts';
import { FORMS } from './forms.ts';
import { regenerate } from './regenerate.ts';

/*
 * A contract is listed before a hot-fix, and may run before or after it. Follows the remedies of O4, and of the leader's
 * refusal of a contract that would undo the hot-fix.
 */

const CONTRACT = '2_clean';

/** The migrations of the merged branches. */
interface Merged {
  readonly first: SqlStep;
  readonly contract: SqlStep;
  readonly hotFix: SqlStep;
  readonly branches: Branches;
}

export async function followContract(world: World, seed: number): Promise<void> {
  const generated = ordinaryMigration(seed);
  const release = generated.tangled(['rename column', 'rename table']);
  const branches = seed % 2 === 0 ? release : generated.overlapping();
  const first = file('1_first', `${generated.first}; ${release.markedRow}`);
  const hotFix = file('3_fix', branches.hotFix, { mayLoseRows: true });
  const contract = file(CONTRACT, branches.sql, { kind: 'contract', mayLoseRows: true });
  const worksAlone = ({ sql }: SqlStep): boolean =>
    inPlain([first.sql, 'pragma foreign_keys = on', sql], factsOf) !== undefined;
  if (!worksAlone(hotFix) || inPlain([first.sql, contract.sql], factsOf) === undefined) return;
  const worksAsListed = inPlain([first.sql, contract.sql, hotFix.sql], factsOf) !== undefined;
  // Such a contract leaves rows that no rebuild can copy.
  if (worksAsListed && regenerate(first.sql, branches) === undefined) return;
  const merged = { first, contract, hotFix, branches };
  await followOrderFinding(new Deployments(world, 'checked'), merged);
  await followLateRefusal(world, merged);
  if (seed % 3 > 0) await followOvertaking(new Deployments(world, 'overtaken'), merged, seed % 3);
  await followOtherForms(new Deployments(world, 'forms'), merged, seed);
}

/** Returns the list with the contract written again. If the hot-fix cannot run after it, only the option `after` is added. */
function rewritten({ first, contract, hotFix, branches }: Merged, advice: string): SqlStep[] {
  const [, names] = /(?:add|list) (\S+(?:, \S+)*) (?:to|in) its option `after`/.exec(advice) ?? [];
  expect(names, `the migrations in "${advice}"`).toBeDefined();
  const sql = regenerate(first.sql, branches) ?? contract.sql;
  const options = { kind: 'contract', mayLoseRows: true, after: names.split(', ') } as const;
  return [first, file(CONTRACT, sql, options), hotFix];
}

async function orderFindings(app: Deployments, entries: Step[]): Promise<LintFinding[]> {
  const [plan] = await planMigrations(app.tool, [defineMigrations({ entries })], { dryRun: true });
  return plan.findings.filter(({ code }) => code === 'O4');
}

/** The database must end with the schema that the listed order gives in plain SQLite. */
async function expectListedSchema(
  app: Deployments,
  { first, contract, hotFix }: Merged,
  why: string,
): Promise<void> {
  const wanted = inPlain([first.sql, contract.sql, hotFix.sql], factsOf);
  if (wanted === undefined) return;
  const facts = await app.facts();
  expect([factsMissingIn(facts, wanted), factsMissingIn(wanted, facts)], why).toEqual([[], []]);
}

async function followOrderFinding(app: Deployments, merged: Merged): Promise<void> {
  const { first, contract, hotFix } = merged;
  expect(await app.run([first])).toBeUndefined();
  // No migration can overtake this one.
  const last = file('4_last', 'delete from log where 0', { kind: 'contract' });
  const findings = await orderFindings(app, [first, contract, hotFix, last]);
  if (findings.length === 0) return;
  expect(findings.map(({ migration }) => migration)).toEqual([CONTRACT]);
  const [{ fix }] = findings;
  const entries = rewritten(merged, fix);
  expect(await orderFindings(app, [...entries, last]), `after "${fix}"`).toEqual([]);
  const outcome = await app.outcomeOf(CONTRACT, entries);
  expect(outcome, `after "${fix}"`).not.toContain('would undo');
  if (outcome !== 'applied') return;
  await expectListedSchema(app, merged, `after "${fix}"`);
  count('O4');
}

/** Production has the hot-fix when the contract arrives. Staging has applied them in the listed order. */
async function followLateRefusal(world: World, merged: Merged): Promise<void> {
  const { first, contract, hotFix, branches } = merged;
  const production = new Deployments(world, 'late');
  expect(await production.run([first, hotFix])).toBeUndefined();
  if (branches.fixedWrite !== undefined) await production.tool.execute(branches.fixedWrite);
  const expectHotFix = await watchHotFix(production, merged);
  const message = await production.outcomeOf(CONTRACT, [first, contract, hotFix]);
  await expectHotFix(`with ${JSON.stringify([hotFix.sql, contract.sql])}`);
  if (message === 'applied') count('apply a late contract');
  if (!message.includes('would undo') || regenerate(first.sql, branches) === undefined) return;

  const entries = rewritten(merged, message);
  const after = `after "${message}"`;
  expect(await production.outcomeOf(CONTRACT, entries), after).toBe('applied');
  await expectHotFix(after);
  await expectListedSchema(production, merged, after);
  count('write a late contract again');

  const staging = new Deployments(world, 'early');
  if ((await staging.outcomeOf(CONTRACT, [first, contract])) !== 'applied') return;
  if (await staging.run([first, contract, hotFix])) return;
  const before = await staging.contents();
  await rerecord(staging, entries, must(await staging.run(entries)).message);
  expect(await staging.run(entries), `in staging ${after}`).toBeUndefined();
  expect(await staging.contents()).toEqual(before);
}

/** The hot-fix has also overtaken an unrelated migration, at this position of the list, so the list takes the database's order. */
async function followOvertaking(app: Deployments, merged: Merged, position: number): Promise<void> {
  const { first, contract, hotFix, branches } = merged;
  expect(await app.run([first, hotFix])).toBeUndefined();
  if (branches.fixedWrite !== undefined) await app.tool.execute(branches.fixedWrite);
  const expectHotFix = await watchHotFix(app, merged);
  const entries = [first, contract, hotFix].toSpliced(
    position,
    0,
    file('2_other', 'create table unrelated (a)'),
  );
  const message = await app.outcomeOf(CONTRACT, entries);
  if (message.includes('accept-order')) {
    await followAcceptance(app, message);
    expect(await app.outcomeOf(CONTRACT, entries)).not.toContain('accept-order');
  }
  await expectHotFix(`after "${message}"`);
}

/** The same SQL where the hot-fix is the contract, or both are, and where functions send it. */
async function followOtherForms(app: Deployments, merged: Merged, seed: number): Promise<void> {
  const random = new SeededRandom(seed);
  const pick = picker(random);
  const { first, contract, hotFix, branches } = merged;
  const [kind, fixKind] = pick([
    ['contract', 'breaking'],
    ['contract', 'contract'],
    ['breaking', 'contract'],
  ] as const);
  const [form, fixForm] = [0, 1].map(() => pick(Object.keys(FORMS)));
  const fix = FORMS[fixForm](hotFix.name, fixKind, hotFix.sql);
  if ((await app.outcomeOf(fix.name, [first, fix])) !== 'applied') return;
  if (branches.fixedWrite !== undefined) await app.tool.execute(branches.fixedWrite);
  const expectHotFix = await watchHotFix(app, merged);
  const late = FORMS[form](CONTRACT, kind, contract.sql);
  const message = await app.outcomeOf(CONTRACT, [first, late, fix]);
  const pair = JSON.stringify([fixKind, fixForm, hotFix.sql, kind, form, contract.sql]);
  await expectHotFix(`with ${pair}`);
  const sql = regenerate(first.sql, branches);
  if (!message.includes('would undo') || sql === undefined) return;

  const advised = message.includes(`list it after ${fix.name}`)
    ? [first, fix, FORMS.SQL(CONTRACT, kind, sql)]
    : [first, rewritten(merged, message)[1], fix];
  const after = `after "${message}" with ${pair}`;
  expect(await app.outcomeOf(CONTRACT, advised), after).toBe('applied');
  await expectHotFix(after);
  await expectListedSchema(app, merged, after);
  count('write a late migration of another form again');
}

/** Returns a check that the database still has the hot-fix's definitions, and the values of its new column. */
async function watchHotFix(
  app: Deployments,
  { first, branches }: Merged,
): Promise<(why: string) => Promise<void>> {
  const facts = factsMissingIn(must(inPlain([first.sql], factsOf)), await app.facts());
  const original = must(inPlain([first.sql], definitionsOf));
  const definitions = Object.entries(await app.definitions()).filter(
    ([name, sql]) => sql !== original[name],
  );
  return async (why) => {
    // A contract may change the order of the columns that it knows.
    const lost = factsMissingIn(await app.facts(), facts).filter(({ kind }) => kind !== 'order');
    expect(lost, `lost ${why}`).toEqual([]);
    expect(await app.definitions(), `lost ${why}`).toMatchObject(Object.fromEntries(definitions));
    if (branches.fixedWrite === undefined) return;
    expect(hasValue(await app.rows(), FIXED), `values are kept ${why}`).toBe(true);
  };
}
