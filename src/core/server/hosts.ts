import type { Connection } from '../../common/base/index.ts';

export function hostOf({ remoteAddress }: Connection): string {
  return remoteAddress.slice(0, remoteAddress.lastIndexOf(':'));
}

/** Returns the items of the host that has the most, in their order. There must be at least one item. */
export function ofBusiestHost<T>(items: readonly T[], host: (item: T) => string): readonly T[] {
  const perHost = new Map<string, T[]>();
  for (const item of items) {
    const own = perHost.get(host(item));
    if (own === undefined) perHost.set(host(item), [item]);
    else own.push(item);
  }
  const [most] = [...perHost.values()].sort((one, other) => other.length - one.length);
  return most;
}
