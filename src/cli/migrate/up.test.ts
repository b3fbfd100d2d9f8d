import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { CommandInput } from '../../settings/command-input.ts';
import { upCommand } from './up.ts';

const MODULES = fileURLToPath(
  new URL('../../../test/fixtures/migrations/kysely/migrations', import.meta.url),
);

test('up refuses a folder of modules before it connects, and says where to run it', async () => {
  // No server listens here, so connecting first would cause another error.
  const values = { migrations: MODULES, servers: '127.0.0.1:1', database: 'app', timeout: '1' };
  const input = new CommandInput(values, [], upCommand.options);
  await expect(async () => upCommand.run(input)).rejects.toThrow(
    /2026_01_01_user needs a query builder, .* migrationsFromFolder\(directory, \{ handle \}\)/,
  );
});
