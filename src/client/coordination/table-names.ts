import { isInternalName } from '../../common/migration-rules/index.ts';
import type { Row } from '../types.ts';

/**
 * Stands for views, triggers and similar objects. A change of it may concern any table: a new column, another name, or
 * its end.
 */
export const SCHEMA = 'sqlite_schema';
export const SCHEMA_ROWS =
  "select name, rootpage, sql from sqlite_schema where type in ('table', 'view')";

interface Definition {
  readonly name: string;
  /** SQL of the definition, in lower case. It is not needed for a table with its own rows. */
  readonly text: string;
}

/** Returns the names to report when these tables have changed. */
export type ToldBy = (changed: readonly string[]) => readonly string[];

/**
 * Connects the tables that a listener names with those that contain their rows. These differ for views, full-text
 * tables and R*Trees. `rows` is the answer to SCHEMA_ROWS. `unknown` are the names that belong to no table or view.
 */
export function tableNames(
  wanted: readonly string[],
  rows: readonly Row[],
): { readonly unknown: readonly string[]; readonly toldBy: ToldBy } {
  const definitions = new Map<string, Definition>();
  for (const { name, rootpage, sql } of rows) {
    const text = Number(rootpage) > 0 ? '' : String(sql).toLowerCase();
    definitions.set(String(name).toLowerCase(), { name: String(name), text });
  }
  definitions.set(SCHEMA, { name: SCHEMA, text: '' });
  const unknown: string[] = [];
  const listened = wanted.map((given) => {
    const name = given.replace(/^main\./i, '');
    const definition = definitions.get(name.toLowerCase());
    if (definition === undefined) unknown.push(given);
    const sources = definition && sourcesOf(name.toLowerCase(), definitions);
    return { name: definition?.name ?? name, sources };
  });
  const toldBy: ToldBy = (changed) => {
    if (changed.includes(SCHEMA)) return listened.map(({ name }) => name);
    const told = changed.flatMap((table) =>
      listened.filter(({ sources }) => sources?.has(table.toLowerCase())),
    );
    return [...new Set(told.map(({ name }) => name))];
  };
  return { unknown, toldBy };
}

/** Returns a name and all tables that its definition may mean: sometimes a table too many, but never too few. */
function sourcesOf(first: string, definitions: ReadonlyMap<string, Definition>): Set<string> {
  const sources = new Set([first]);
  for (const name of sources) {
    const text = definitions.get(name)?.text ?? '';
    if (text === '') continue;
    for (const other of definitions.keys()) {
      const isBehind = other.startsWith(`${name}_`) || text.includes(other);
      if (isBehind && !isInternalName(other)) sources.add(other);
    }
  }
  return sources;
}
