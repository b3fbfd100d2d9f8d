import { wordsOf } from '../../../../common/sql/index.ts';
import { type Column, hasNewFormula } from '../catalog.ts';
import { spelling } from '../generated-columns.ts';
import type { ChangedRule, ChangedTable, SchemaChange } from './comparison.ts';
import { fitsType } from './default-values.ts';
import { changeLine, IT_COPES, type Objection } from './objection.ts';

/** Compares the NOT NULL constraints and the defaults of a table in two schemas. */
export function columnRules(table: ChangedTable, change: SchemaChange): ChangedRule[] {
  return [...table.now.columns].flatMap(([name, column]) => {
    const was = table.old.columns.get(name);
    const isNew =
      column.rule !== was?.rule ||
      hasNewFormula(table.object.name, name, change.before, change.after);
    return [
      ...(isNew && column.rule !== 'nullable' ? [notNullRule(table, name, column)] : []),
      ...(was === undefined
        ? [addedColumnRule(table, name, column, change)]
        : Array.from(lostRules(table, was, column), (objection) => ({ objection }))),
    ];
  });
}

function notNullRule(changed: ChangedTable, column: string, now: Column): ChangedRule {
  const was = changed.old.columns.get(column);
  return {
    objection: notNullObjection(changed, was, now),
    effectOn({ table, inserts, inserted, isDirect, updated, ignores, replaces }, { errors }) {
      // REPLACE stores the default in place of NULL.
      if (errors === 'all' && !ignores && !replaces) return undefined;
      const name = `${table}.${column}`;
      if (now.formula !== undefined && (inserts || updated.has(column))) {
        return `the statement changes the generated column ${name}, which must not be NULL`;
      }
      const mayOmit = !isDirect || inserted?.has(column) === false;
      if (inserts && mayOmit && now.rule === 'required') {
        return `the statement gives no value for ${name}, which must not be NULL`;
      }
      if (was?.rule !== 'nullable') return undefined;
      if (inserts && inserted?.has(column) !== false) {
        return `${name}, which the statement inserts, must no longer be NULL`;
      }
      return updated.has(column)
        ? `${name}, which the statement updates, must no longer be NULL`
        : undefined;
    },
  };
}

function notNullObjection(
  { object }: ChangedTable,
  was: Column | undefined,
  { written, rule }: Column,
): Objection | undefined {
  const label = `${object.written}.${written}`;
  if (was?.rule === 'nullable') {
    const fix = changeLine(
      object.written,
      written,
      (name) => `${name} TYPE not null set ${name} = VALUE`,
    );
    return { why: `it forbids NULL in ${label}, which the older release may still write`, fix };
  }
  if (rule !== 'required') return undefined;
  const why = `it requires a value for ${label}, which the older release's INSERT statements ${was ? 'may' : 'do'} not give`;
  const remedy = was ? `keep the default of ${label}` : `give ${label} a default, or allow NULL`;
  return { why, fix: `to avoid the downtime, ${remedy}` };
}

function* lostRules({ object }: ChangedTable, was: Column, now: Column): Generator<Objection> {
  const label = `${object.written}.${now.written}`;
  if (was.rule !== 'nullable' && now.rule === 'nullable') {
    yield {
      why: `it allows NULL in ${label}, which the older release does not expect`,
      waivableIf: IT_COPES,
    };
  }
  if (defaultOf(was) === defaultOf(now)) return;
  yield {
    why: `the older release would store the new default of ${label}, ${now.fallback ?? 'NULL'}`,
    waivableIf: IT_COPES,
  };
}

/** A default of one token is compared as it is written, because even a bare or quoted name stands for a string. */
function defaultOf({ fallback = '' }: Column): string {
  const words = wordsOf(fallback);
  return words.length > 1 ? spelling(words) : fallback;
}

function addedColumnRule(
  { object: { name: table }, now }: ChangedTable,
  column: string,
  { fallback, formula }: Column,
  change: SchemaChange,
): ChangedRule {
  // While a STRICT table is empty, ADD COLUMN accepts a default that does not fit the column's type.
  if (now.isStrict && fallback !== undefined && !fitsType(change, table, column, fallback)) {
    const why = `the default of ${table}.${column} does not have the column's type`;
    return {
      objection: { why, waivableIf: IT_COPES },
      effectOn: ({ inserts }) => (inserts ? why : undefined),
    };
  }
  return {
    effectOn({ inserts, replaces, maintained }) {
      if (!inserts || !replaces || maintained.has(column) || formula !== undefined)
        return undefined;
      return `the statement replaces whole rows, which clears the new column ${table}.${column}`;
    },
  };
}
