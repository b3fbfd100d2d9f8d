import { namesOf } from '../../../../common/migration-rules/index.ts';
import { foldCase } from '../../../../common/sql/index.ts';
import type { InternalSql } from '../../../engine/index.ts';
import type { Outline, SchemaObject } from '../catalog.ts';
import { capturedNames, changedResult, changedRowids } from './changed-reads.ts';
import { checkRules } from './checks.ts';
import { columnRules } from './columns.ts';
import {
  type ChangedRule,
  type Comparison,
  changedTables,
  type Reasons,
  type SchemaChange,
  type Tolerance,
} from './comparison.ts';
import { type Compiled, compile, whileCompiling } from './compile.ts';
import { changedDefinitions } from './definitions.ts';
import { foreignKeyRules } from './foreign-keys.ts';
import type { Objection } from './objection.ts';
import { temporaryObjects } from './temporary-objects.ts';
import { uniqueKeyRules } from './unique-keys.ts';
import { changedViewsAndTriggers } from './views-and-triggers.ts';
import { changedWildcard } from './wildcards.ts';
import { writesByStatement } from './writes.ts';

/* Does code that was written for one schema still do the same on another? */

/** Answers the question for code whose statements are unknown. Every old table and column must have survived. */
export function objectionsTo(change: SchemaChange): Objection[] {
  const found = [
    ...changedDefinitions(change),
    ...changedRules(change).map(({ objection }) => objection),
  ];
  return found.filter((each) => each !== undefined);
}

/** Answers the question for single statements. `own` has the schema that they were written for. */
export function changedStatements(
  own: InternalSql,
  change: SchemaChange,
  statements: readonly string[],
  tolerance: Tolerance,
): Reasons {
  const compiled = new Map<string, Compiled>();
  whileCompiling(own.connection, () => {
    for (const statement of statements) {
      const result = compile(own.connection, statement);
      if (typeof result !== 'string') compiled.set(statement, result);
    }
  });
  const { connection } = change.sql;
  return whileCompiling(connection, () => {
    // A temporary table that was created from `select *` has the new columns, and so may fit only the later schema.
    const temporary = new Set(temporaryObjects(connection).map(({ name }) => name));
    for (const statement of statements.filter((each) => !compiled.has(each))) {
      if (!namesOf(statement).some((name) => temporary.has(name))) continue;
      const result = compile(connection, statement);
      if (typeof result !== 'string') compiled.set(statement, result);
    }
    return compare(change, compiled, tolerance);
  });
}

/** Lists the constraints that differ. Both answers come from this list. */
function changedRules(change: SchemaChange): ChangedRule[] {
  const tables = changedTables(change);
  const ofTables = tables.flatMap((table) => {
    const rules = [columnRules, uniqueKeyRules, checkRules].flatMap((find) => find(table, change));
    return rules.map(
      ({ objection, effectOn }): ChangedRule => ({
        objection,
        effectOn: (write, tolerance) =>
          write.table === table.object.name ? effectOn?.(write, tolerance) : undefined,
      }),
    );
  });
  return [
    ...ofTables,
    ...foreignKeyRules(change, new Set(tables.map(({ object }) => object.name))),
  ];
}

function compare(
  change: SchemaChange,
  compiled: ReadonlyMap<string, Compiled>,
  tolerance: Tolerance,
): Reasons {
  const reasons: Reasons = new Map();
  const comparisons: Comparison[] = [];
  const known = [...change.before.objects, ...temporaryObjects(change.sql.connection)];
  for (const [statement, before] of compiled) {
    const after = compile(change.sql.connection, statement);
    if (typeof after === 'string') {
      reasons.set(statement, `the statement fails: ${after}`);
      continue;
    }
    const comparison = { statement, before, after, ...involvedIn(statement, before, known) };
    const reason =
      changedResult(comparison) ??
      changedRowids(comparison, change) ??
      changedWildcard(comparison, change);
    if (reason === undefined) comparisons.push(comparison);
    else reasons.set(statement, reason);
  }
  const writes = writesByStatement(change, comparisons);
  const rules = [...writes.values()].flat().length === 0 ? [] : changedRules(change);
  const objects = changedViewsAndTriggers(change, tolerance);
  for (const comparison of comparisons) {
    const effects = writes.get(comparison.statement)?.flatMap((write) => {
      return rules.flatMap((rule) => rule.effectOn?.(write, tolerance) ?? []);
    });
    const reason = effects?.at(0) ?? objects.find((each) => each.concerns(comparison))?.reason;
    if (reason !== undefined) reasons.set(comparison.statement, reason);
  }
  return new Map([...reasons, ...capturedNames(change, comparisons)]);
}

/** Returns the SQL of a statement and of the views and triggers that it uses, with their words and those of its result. */
function involvedIn(
  statement: string,
  { columns, sources }: Compiled,
  objects: readonly SchemaObject[],
): Pick<Comparison, 'words' | 'texts'> {
  const results = columns.map((name) => foldCase(name));
  const words = new Set([...namesOf(statement), ...results, ...sources]);
  const used = objects.filter(({ type, name }) => {
    return type === 'view' || (type === 'trigger' && sources.has(name));
  });
  for (let size = 0; size < words.size;) {
    size = words.size;
    for (const each of used.filter(({ name }) => words.has(name))) {
      for (const word of each.words) words.add(word);
    }
  }
  const definitions = used.flatMap(({ name, definition }) => (words.has(name) ? definition : []));
  return { words, texts: [statement, ...definitions] };
}

/** Returns the tables and views through which a statement can reach one of the `changed` ones. */
export function affectedBy(
  { objects, foreignKeys }: Outline,
  changed: Iterable<string>,
): Set<string> {
  const affected = new Set(changed);
  const indirect = objects.filter(({ type }) => type === 'view' || type === 'trigger');
  // The iteration also visits the names that it adds.
  for (const name of affected) {
    for (const { table, words } of indirect) if (words.has(name)) affected.add(table);
    for (const { child, parent } of foreignKeys) if (child === name) affected.add(parent);
  }
  return affected;
}
