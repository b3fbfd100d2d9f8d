// Checks that `require` and `import` give the same instance of every entry point. Called by pack-check.js, in a project
// with the installed package and the peers of all adapters.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { run } from './run-program.js';

const PROGRAM = `
const assert = require('node:assert');

async function main() {
  // quorate/register needs settings, but connects to nothing until a database is opened.
  process.env.QUORATE_SERVERS = '127.0.0.1:1';
  process.env.QUORATE_STANDBY = '0';
  const paths = Object.keys(require('quorate/package.json').exports).filter((path) => !path.endsWith('.json'));
  for (const name of paths.map((path) => 'quorate' + path.slice(1))) {
    const [required, imported] = [require(name), await import(name)];
    const named = Object.keys(imported).filter((key) => key !== 'default');
    assert.deepStrictEqual(Object.keys(required).sort(), named, name);
    if ('default' in imported) assert.strictEqual(imported.default, required, name);
    // These follow their peer, which has separate classes for each of the two ways.
    if (name.endsWith('/drizzle') || name.endsWith('/kysely')) continue;
    for (const key of named) assert.strictEqual(required[key], imported[key], name + ': ' + key);
  }
  const { startNode, QuorateError } = require('quorate');
  assert.strictEqual(require('quorate/client').QuorateError, QuorateError);
  const node = await startNode({ temporary: true });
  const database = node.database('app');
  for (const load of [require, (name) => import(name)]) {
    const { Kysely, SqliteAdapter, sql } = await load('kysely');
    const dialect = new (await load('quorate/kysely')).QuorateDialect({ database });
    assert(dialect.createAdapter() instanceof SqliteAdapter);
    assert.strictEqual((await sql\`select 7 as n\`.execute(new Kysely({ dialect }))).rows[0].n, 7);
    const db = (await load('quorate/drizzle')).drizzle({ database });
    const { TransactionRollbackError } = await load('drizzle-orm');
    await assert.rejects(db.transaction(async (tx) => tx.rollback()), TransactionRollbackError);
  }
  await node.close();
}
main();
`;

export function checkModuleSystems(project) {
  writeFileSync(join(project, 'both.cjs'), PROGRAM);
  run(process.execPath, ['both.cjs'], project);
  console.log('require and import: one instance of every entry point');
}
