import { cpSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { beforeAll, expect, test } from 'vitest';
import { VERSION } from '../../../src/common/base/index.ts';
import { Program } from '../../support/processes/program.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';

const CHECKOUT = fileURLToPath(new URL('../../..', import.meta.url));

const LOAD_BOTH = `
const [own, other] = process.argv.slice(1).map((app) => ({ ...require(app + '/quorate.cjs'), ...require(app + '/quorate-libsql.cjs') }));`;

const EXCHANGE_HANDLES = `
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

const COUNT_ATTEMPTS = `
(async () => {
  const client = own.createClient({ database: await own.openDatabase({ name: 'shop' }) });
  const transient = new own.QuorateError('TX_ABORTED', 'try again', { outcome: 'rolled-back', retryable: true });
  for (const [name, { retryTransaction }] of Object.entries({ own, other })) {
    let attempts = 0;
    await retryTransaction(async () => {
      const tx = await client.transaction('write');
      await tx.execute('create table t (x)');
      await tx.rollback();
      if (++attempts === 1) throw transient;
    }).catch((error) => require('node:assert').equal(error, transient));
    console.log(name + ': ' + attempts);
  }
})();`;

const root = directoryForFile('versions');
const [own, other] = [CHECKOUT, root].map((each) => join(each, 'dist/app'));

beforeAll(() => {
  cpSync(own, other, { recursive: true });
  symlinkSync(join(CHECKOUT, 'node_modules'), join(root, 'node_modules'));
  for (const name of readdirSync(other).filter((each) => each.endsWith('.cjs'))) {
    const code = readFileSync(join(other, name), 'utf8');
    writeFileSync(join(other, name), code.replaceAll(`"${VERSION}"`, '"99.0.0"'));
  }
});

async function outputOf(script: string): Promise<string> {
  const program = new Program([process.execPath, '-e', LOAD_BOTH + script, own, other], {
    env: { NODE_ENV: 'test' },
  });
  const { code, stdout, stderr } = await program.finish();
  expect(code, stderr).toBe(0);
  return stdout;
}

test("two versions work in one process, and refuse each other's handles", async () => {
  expect(await outputOf(EXCHANGE_HANDLES)).toMatch(
    /^3\.5\n3\.5\nQuorate 99.* was given a database from .*\n.*openDatabase of both/,
  );
});

test("retryTransaction throws the error of another version's transaction, without a retry", async () => {
  expect(await outputOf(COUNT_ATTEMPTS)).toBe('own: 2\nother: 1\n');
});
