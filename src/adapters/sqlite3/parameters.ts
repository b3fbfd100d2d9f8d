import { QuorateError } from '../../common/base/index.ts';
import { PARAMETERS_MAX, placeholdersOf } from '../../common/sql/index.ts';
import type { Parameters } from '../connection/index.ts';

/**
 * Returns a value for each placeholder, as the package `sqlite3` binds them: a key is a position from 1 or a name,
 * undefined binds nothing, and what is not bound is NULL. Throws PARAMETERS for a value without a placeholder.
 */
export function positional(sql: string, parameters: Parameters): unknown[] {
  const { count, names } = placeholdersOf(sql);
  const values = new Array<unknown>(Math.min(count, PARAMETERS_MAX)).fill(null);
  const isList = Array.isArray(parameters);
  const positions = isList ? undefined : positionsByName(names);
  for (const [key, value] of Object.entries(parameters)) {
    if (value === undefined) continue;
    const position = isList ? Number(key) + 1 : (positions?.get(key) ?? Number(key));
    if (!Number.isInteger(position) || position < 1 || position > count) {
      throw new QuorateError(
        'PARAMETERS',
        `the statement has no parameter ${isList ? position : key}`,
      );
    }
    values[position - 1] = value;
  }
  return values;
}

/** As everywhere in Quorate, a name may lack its `$`, `:` or `@`. It then means the first placeholder of that name. */
function positionsByName(names: ReadonlyMap<number, string>): ReadonlyMap<string, number> {
  const positions = new Map<string, number>();
  for (const [position, name] of names) {
    positions.set(name, position);
    const bare = name.slice(1);
    if (!positions.has(bare) && Number.isNaN(Number(bare))) positions.set(bare, position);
  }
  return positions;
}
