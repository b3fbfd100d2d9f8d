import { databaseHandleOf, type Transactional } from '../../client/index.ts';
import { BoundedCache, sharedValue } from '../../common/base/index.ts';

/** A client keeps its state for this many databases. */
const DATABASES_MAX = 10_000;

/**
 * Returns a function that finds what a client keeps under `name` for one database. All its handles and adapters share
 * that, since a handle may serve only one request.
 */
export function perDatabase<T>(
  name: string,
  create: () => T,
): (database: Transactional<object>) => T {
  const byClient = sharedValue(name, () => new WeakMap<object, BoundedCache<string, T>>());
  return (database) => {
    const { context, name } = databaseHandleOf(database);
    const byName = byClient.get(context.tracker) ?? new BoundedCache<string, T>(DATABASES_MAX);
    const known = byName.get(name);
    if (known !== undefined) return known;
    const created = create();
    byName.set(name, created);
    byClient.set(context.tracker, byName);
    return created;
  };
}
