import sqliteAsItIs from '@sqlite.org/sqlite-wasm';
import { expect, it } from 'vitest';
import { ordinarySchema } from '../../test/support/migrations/ordinary-schemas.ts';

it('generates schemas that SQLite accepts, and statements that fail only for a constraint', async () => {
  const library = await sqliteAsItIs();
  library.config.warn = () => undefined;
  const features = new Set<string>();
  const outcomes = { done: 0, violated: 0 };
  for (let seed = 1; seed <= 150; seed++) {
    const schema = ordinarySchema(seed);
    for (const feature of schema.features) features.add(feature);
    const database = new library.oo1.DB(':memory:', 'c');
    database.exec(`pragma foreign_keys = on; ${schema.sql}`);
    for (const sql of [...schema.turns.flatMap((turn) => turn.statements), ...schema.dump]) {
      try {
        database.exec(sql(schema.original));
        outcomes.done++;
      } catch (error) {
        expect(String(error), `seed ${seed}`).toMatch(/SQLITE_CONSTRAINT/);
        outcomes.violated++;
      }
    }
    database.close();
  }
  expect(features.size).toBe(20);
  expect(outcomes.violated).toBeGreaterThan(100);
  expect(outcomes.done).toBeGreaterThan(4 * outcomes.violated);
});
