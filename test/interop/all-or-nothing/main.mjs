// Runs all situations through one ORM, and writes to ORM.json what each has left on each engine.
// Arguments: the ORM, the URL of a PostgreSQL server, and the address of a node.
import { writeFileSync } from 'node:fs';
import process from 'node:process';
import { postgres, quorate } from './engines.mjs';
import * as mikroorm from './mikroorm.mjs';
import { ORMS } from './orms.mjs';
import * as sequelize from './sequelize.mjs';
import * as instances from './sequelize-instances.mjs';
import * as common from './situations.mjs';
import * as typeorm from './typeorm.mjs';

const [name, server, address] = process.argv.slice(2);
const own = { mikroorm, typeorm, sequelize: instances, 'sequelize-cls': sequelize }[name];

async function resultsOf(situations, orm) {
  const column = async (sql) => (await orm.query(sql)).flatMap(Object.values);
  const results = {};
  for (const [title, run] of Object.entries(situations)) {
    for (const table of ['line', 'note', 'account']) await orm.query(`delete from ${table}`);
    await orm.query('insert into account values (1, 100), (2, 100)');
    results[title] = {
      seen: await run(orm).catch((error) => ({ error: String(error) })),
      balances: await column('select balance from account order by id'),
      notes: (await column('select text from note')).sort(),
    };
  }
  return results;
}

async function runOn(engine) {
  const orm = { ...engine, build: (body) => body, ...(await ORMS[name](engine)) };
  return {
    compared: await resultsOf({ ...common.COMPARED, ...own?.COMPARED }, orm),
    withoutTrace: engine.url
      ? {}
      : await resultsOf({ ...common.WITHOUT_TRACE, ...own?.WITHOUT_TRACE }, orm),
  };
}

const report = {
  postgres: await runOn(await postgres(server, name)),
  write: await runOn(await quorate(address, name, 'write')),
  concurrent: await runOn(await quorate(address, name, 'concurrent')),
};
writeFileSync(`${name}.json`, JSON.stringify(report));
process.exit();
