import { afterAll, expect, test } from 'vitest';
import * as quorate from '../../../dist/index.js';

const node = await quorate.startNode({ temporary: true });
afterAll(() => node.close());
const targets = { quorate, node, db: node.database('app') };
const run = async (): Promise<void> => undefined;

test.each([
  ['db', 'lock', ['x'], 'call lock(name, {}, run)'],
  ['db', 'lock', ['x', run], 'call lock(name, {}, run)'],
  ['db', 'lock', ['x', undefined, run], 'the options of lock() must be an object, not undefined'],
  ['db', 'once', ['x', null, run], 'the options of once() must be an object, not null'],
  ['db', 'on', ['change', run], "the event must be 'schema' or 'fenced'"],
  ['node', 'on', [], "the event must be 'role' or"],
  ['quorate', 'migrationsFromFolder', [], 'must be a path, not undefined'],
] as const)('%s.%s with %j says what is missing', async (name, method, args, text) => {
  const target = targets[name];
  const calling = async () => Reflect.apply(Reflect.get(target, method), target, args);
  await expect(calling).rejects.toThrow(quorate.QuorateError);
  await expect(calling).rejects.toThrow(text);
});
