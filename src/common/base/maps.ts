/** Changes the count of a key, and removes a key whose count reaches 0. */
export function addToCount<K>(counts: Map<K, number>, key: K, change: number): void {
  const count = (counts.get(key) ?? 0) + change;
  if (count === 0) counts.delete(key);
  else counts.set(key, count);
}

/**
 * Sets a key and makes it the newest. If the map then has more than `sizeMax` keys, the oldest is removed. This is for a
 * record of the latest events, in which reading an entry must not keep it alive. For a cache, use `BoundedCache`.
 */
export function setNewest<K, V>(map: Map<K, V>, key: K, value: V, sizeMax: number): void {
  map.delete(key);
  map.set(key, value);
  if (map.size <= sizeMax) return;
  const [oldest] = map.keys();
  map.delete(oldest);
}
