import { expect } from 'vitest';
import type { World } from '../../../../proof/sim/world/world.ts';
import { must } from '../../../../src/common/base/index.ts';
import { adoptHistory, defineMigrations } from '../../../../src/migrations/index.ts';
import { type Branches, FIXED, ordinaryMigration } from '../ordinary-migrations.ts';
import { factsMissingIn, factsOf, isNamedIn } from '../schema-facts.ts';
import { followAcceptance, followEdit } from './commands.ts';
import {
  count,
  type Definitions,
  Deployments,
  definitionsOf,
  file,
  hasValue,
  inPlain,
} from './deployments.ts';
import { regenerate } from './regenerate.ts';

/* Follows the remedies of MIGRATION_OUT_OF_ORDER: moving the late file, generating it again, and accepting the order. */

export function followMerge(world: World, seed: number): Promise<void> {
  const generated = ordinaryMigration(seed);
  const release = generated.tangled(['rename column', 'rename table']);
  const first = `${generated.first}; ${release.markedRow}`;
  return merge(new Deployments(world, 'production'), seed, first, release);
}

export function followOverlap(world: World, seed: number): Promise<void> {
  const generated = ordinaryMigration(seed);
  const first = `${generated.first}; ${generated.tangled([]).markedRow}`;
  return merge(new Deployments(world, 'overlapping'), seed, first, generated.overlapping());
}

/** Production has a hot-fix, from Quorate or from another tool, and the merged list has the feature before it. */
async function merge(
  production: Deployments,
  seed: number,
  firstSql: string,
  branches: Branches,
): Promise<void> {
  const [first, feature, hotFix] = [
    file('1_first', firstSql),
    file('2_feature', branches.sql, { mayLoseRows: true }),
    file('3_fix', branches.hotFix, { mayLoseRows: true }),
  ];
  const merged = [first, feature, hotFix];
  if (inPlain([first.sql, 'pragma foreign_keys = on', hotFix.sql], factsOf) === undefined) return;
  if (seed % 4 === 0) {
    await production.tool.executeMultiple(`${first.sql}; ${hotFix.sql};
      create table knex_migrations (id, name); insert into knex_migrations values (1, '1_first'), (2, '3_fix')`);
    await adoptHistory(production.tool, defineMigrations({ entries: merged }));
    count('baseline');
  } else expect(await production.run([first, hotFix])).toBeUndefined();
  if (branches.fixedWrite !== undefined) await production.tool.execute(branches.fixedWrite);
  const fixed = factsMissingIn(must(inPlain([first.sql], factsOf)), await production.facts());
  const hadValue = hasValue(await production.rows(), FIXED);
  const refusal = await production.run(merged);
  if (refusal === undefined) await followEdit(production, merged, seed);
  if (refusal?.code !== 'MIGRATION_OUT_OF_ORDER') return;
  const { message } = refusal;
  const after = `after "${message}" with ${JSON.stringify([hotFix.sql, feature.sql])}`;
  const again =
    seed % 3 === 0 && message.includes('generate it again')
      ? regenerate(first.sql, branches)
      : undefined;
  const isMove = again !== undefined || message.includes('move it to the end');
  if (isMove) count(again === undefined ? 'move' : 'generate again');
  else await followAcceptance(production, message);
  const entries = isMove
    ? [first, hotFix, file('4_feature', again ?? feature.sql, { mayLoseRows: true })]
    : merged;
  const error = await production.run(entries);
  expect(error?.code ?? '', after).not.toMatch(/OUT_OF_ORDER|DIVERGED/);

  const undone = factsMissingIn(await production.facts(), fixed);
  // What belongs to a column goes with it.
  const gone = undone.filter(({ kind }) => kind === 'column').map(({ subject }) => subject);
  const unnamed = undone.filter((fact) => {
    return !isNamedIn(message, fact) && (fact.kind === 'column' || !gone.includes(fact.subject));
  });
  expect(isMove ? undone : unnamed, `lost ${after}`).toEqual([]);
  if (error !== undefined) return;

  // A feature that is generated again gives the result of the listed order.
  const kept = again === undefined ? [[hotFix.sql], [feature.sql]] : [[feature.sql, hotFix.sql]];
  const [original, ...ofBranches] = [[], ...kept].map(
    (more): Definitions => inPlain([first.sql, ...more], definitionsOf) ?? {},
  );
  const result = await production.definitions();
  for (const [name, definition] of ofBranches.flatMap((each) => Object.entries(each))) {
    if (definition === original[name] || definition === result[name]) continue;
    expect(message, `a definition is lost ${after}`).toContain(definition);
    expect(isMove, `a definition is lost ${after}`).toBe(false);
    count('accept the loss of a definition');
  }
  if (hadValue && !hasValue(await production.rows(), FIXED)) {
    expect(message, `values are lost ${after}`).toMatch(/the values (?:that 3_fix|of column)/);
    count('accept the loss of values');
  }
  if (seed % 5 === 0) await followEdit(production, entries, seed);
}
