import { cpSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { VERSION } from '../../../src/common/base/index.ts';
import { Program } from '../../support/processes/program.ts';
import { directoryForTest } from '../../support/temporary-directory.ts';

const CHECKOUT = fileURLToPath(new URL('../../..', import.meta.url));

const PROGRAM = `
const [own, other] = process.argv.slice(1).map((app) => ({ ...require(app + '/quorate.cjs'), ...require(app + '/quorate-libsql.cjs') }));
const show = (run) => run().then(console.log, (error) => console.log(error.message));
(async () => {
  const database = await own.openDatabase({ name: 'shop' });
  const node = await other.startNode({ temporary: true });
  const half = async ({ createClient }, database) =>
    (await createClient({ database, driverDefaults: true }).execute('select 7 / ?', [2])).rows[0][0];
  await show(() => half(own, database));
  await show(() => half(other, node.database('shop')));
  await show(() => half(other, database));
  await show(() => other.openDatabase({ name: 'shop' }));
})();`;

test("two versions work in one process, and refuse each other's handles", async () => {
  const root = directoryForTest('versions');
  const [own, other] = [CHECKOUT, root].map((each) => join(each, 'dist/app'));
  cpSync(own, other, { recursive: true });
  symlinkSync(join(CHECKOUT, 'node_modules'), join(root, 'node_modules'));
  for (const name of readdirSync(other).filter((each) => each.endsWith('.cjs'))) {
    const code = readFileSync(join(other, name), 'utf8');
    writeFileSync(join(other, name), code.replaceAll(`"${VERSION}"`, '"99.0.0"'));
  }
  const program = new Program([process.execPath, '-e', PROGRAM, own, other], {
    env: { NODE_ENV: 'test' },
  });
  const { code, stdout } = await program.finish();
  expect(stdout).toMatch(
    /^3\.5\n3\.5\nQuorate 99.* was given a database from .*\n.*openDatabase of both/,
  );
  expect(code).toBe(0);
});
