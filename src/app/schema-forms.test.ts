import { expect, test } from 'vitest';
import type { SchemaOptions } from '../client/index.ts';
import { defineMigrations } from '../migrations/index.ts';
import { connect, migrationsFromFolder } from './index.ts';

test('invalid migrations are refused with advice before any connection', () => {
  const promise = migrationsFromFolder('nowhere');
  promise.catch(() => undefined);
  const wrong: [unknown, string][] = [
    [{ migrations: promise }, 'schema.migrations is a promise: write await migrationsFromFolder'],
    [{ migrations: 'migrations' }, 'schema.migrations must be the result of defineMigrations'],
    [{ migrations: [promise] }, 'is a promise'],
    [{}, 'schema.migrations must be'],
    [{ migrations: null }, 'schema.migrations must be'],
  ];
  for (const [given, message] of wrong) {
    const schema = given as SchemaOptions;
    expect(() => connect({ servers: ['127.0.0.1:1'], database: 'app', schema })).toThrow(
      expect.objectContaining({
        code: 'BAD_MIGRATIONS',
        message: expect.stringContaining(message),
      }),
    );
  }
});

test('unknown options are refused by name, since they would have no effect', async () => {
  const migrations = defineMigrations({ entries: [] });
  const wrong: [object, string][] = [
    [{ release: 2 }, 'schema.release must be a string, not 2'],
    [{ release: null }, 'schema.release must be a string, not null'],
    [{ mode: 'auto' }, `schema.mode must be 'coordinate' or 'wait' or 'require', not "auto"`],
    [{ hooks: { onReady: true } }, 'schema.hooks.onReady must be a function, not true'],
    [{ policy: { finalize: true } }, "schema.policy.finalize must be 'auto' or 'manual', not true"],
    [{ policy: { absent: { waitMs: '1' } } }, 'schema.policy.absent must be { waitMs, then: '],
  ];
  for (const [given, message] of wrong) {
    const schema = { migrations, ...given } as SchemaOptions;
    expect(() => connect({ servers: ['127.0.0.1:1'], database: 'app', schema })).toThrow(
      expect.objectContaining({
        code: 'INVALID_ARGUMENT',
        message: expect.stringContaining(message),
      }),
    );
  }
});
