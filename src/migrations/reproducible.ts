import { digestOf } from '../common/migration-rules/index.ts';
import type { Migrations } from './define.ts';

/** SQL cannot call these functions without naming them, if only in a default or a trigger of an earlier migration. */
const RANDOM = /\brandom(blob)?\b/i;

/**
 * Returns a text that has all that a list does to a new database, options included. Returns undefined if two runs may
 * differ although no statement uses the time: the list has code, waits for a `soakMs`, or names a random function.
 */
export function reproducibleText(migrations: Migrations): string | undefined {
  const { program, repeatable, tasks } = migrations;
  const entries = [program.snapshot ?? [], program.manifest.entries].flat();
  const steps = entries.map(({ name }) => migrations.step(name));
  let isReproducible = tasks.length === 0 && steps.every((step) => step?.soakMs === undefined);
  const text = JSON.stringify([program.manifest, steps, repeatable], (key, value: unknown) => {
    const isRandom = typeof value === 'string' && key !== 'source' && RANDOM.test(value);
    if (isRandom || typeof value === 'function') isReproducible = false;
    return value;
  });
  return isReproducible ? text : undefined;
}

/** Returns a digest of what these lists do to a new database; undefined if two runs may differ. */
export function replayDigest(lists: readonly Migrations[]): string | undefined {
  const texts = lists.map(reproducibleText);
  return texts.includes(undefined) ? undefined : digestOf(texts.join());
}
