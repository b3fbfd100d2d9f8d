import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, test } from 'vitest';
import { directoryForFile } from '../../../test/support/temporary-directory.ts';
import { CommandInput } from '../../settings/command-input.ts';
import { declaredMigrations } from './source.ts';

const root = directoryForFile('source');
const entryPoint = pathToFileURL(join(import.meta.dirname, '../../migrations/index.ts')).href;

function file(name: string, text: string): string {
  const path = join(root, name);
  writeFileSync(path, `import { defineMigrations } from '${entryPoint}';\n${text}`);
  return path;
}

async function namespaces(migrations: string, namespace?: string): Promise<string[]> {
  const found = await declaredMigrations(new CommandInput({ migrations, namespace }));
  return found.map((each) => each.namespace);
}

test('a module may export several namespaces of migrations, and a directory holds one', async () => {
  const one = file('one.mjs', 'export const migrations = defineMigrations({ entries: [] });');
  expect(await namespaces(one)).toEqual(['app']);
  const both = `['a', 'b'].map((namespace) => defineMigrations({ namespace, entries: [] }))`;
  const two = file('two.mjs', `export default ${both};`);
  expect(await namespaces(two)).toEqual(['a', 'b']);
  expect(await namespaces(two, 'b')).toEqual(['b']);
  await expect(namespaces(two, 'c')).rejects.toMatchObject({ code: 'USAGE' });
  mkdirSync(join(root, 'm'));
  writeFileSync(join(root, 'm', '1_a.sql'), 'create table a (x);');
  expect(await namespaces(join(root, 'm'), 'plugin')).toEqual(['plugin']);
});

test.each([
  ['none.mjs', 'export const other = 1;', 'must export the result of defineMigrations'],
  ['list.mjs', 'export const migrations = [];', 'must export the result of defineMigrations'],
  [
    'part.mjs',
    'export default [defineMigrations({ entries: [] }), 1];',
    'must export the result of defineMigrations',
  ],
  [
    'twice.mjs',
    'const one = defineMigrations({ entries: [] }); export default [one, one];',
    'the namespace app twice',
  ],
  [
    'copy.mjs',
    "export default { namespace: 'app', program: {} };",
    'a different installation of Quorate',
  ],
  ['throws.mjs', "throw new Error('its own');", 'cannot be loaded: its own'],
  ['text.txt', '', 'neither a directory nor a module'],
])('%s is refused', async (name, text, message) => {
  await expect(namespaces(file(name, text))).rejects.toMatchObject({
    code: 'BAD_MIGRATIONS',
    message: expect.stringContaining(message),
  });
});

test('a missing path is reported as a missing directory', async () => {
  await expect(namespaces(join(root, 'absent'))).rejects.toMatchObject({
    code: 'MIGRATION_FOLDER',
  });
});
