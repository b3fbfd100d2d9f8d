// A tool writes the same objects to PostgreSQL and to Quorate. `quorate import` then copies the former into a third
// database, which must not differ from the second. Arguments: tool, seed, the URL of an empty database, a node's address.
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { promisify } from 'node:util';
import { connect } from 'quorate';
import { TOOLS } from './tools.mjs';

const [name, seed, url, address] = process.argv.slice(2);
const { program, zones, tables: drawn } = JSON.parse(readFileSync(`tables-${seed}.json`, 'utf8'));
const tool = TOOLS[name];
const tables = drawn.map((table) => ({
  ...table,
  columns: table.columns
    .filter(({ type }) => type in tool.types)
    .map((column) => ({ ...column, ...tool.types[column.type] })),
}));

const stores = tables.flatMap((table) =>
  table.columns
    .filter(({ store }) => store !== undefined)
    .flatMap((column) => ['--store', `${table.name}.${column.name}=${column.store}`]),
);
const choices = ['--for', name, '--time-zone', zones[tool.zone ?? 'application'], ...stores];

async function runImport(...args) {
  const command = [program, 'import', ...args, url, ...choices];
  const env = { ...process.env, TZ: zones.command };
  return (await promisify(execFile)(process.execPath, command, { env })).stdout;
}

/** Returns a row as the application gives it to its tool, on PostgreSQL (`there`) or on Quorate (`here`). */
function objectOf(table, row, side) {
  const given = table.columns.filter((column) => row[column.name] !== undefined);
  const entries = given.map(({ name, value = (same) => same, convert }) => [
    name,
    side === 'here' && convert ? convert(value(row[name])) : value(row[name]),
  ]);
  return { label: 'row', ...Object.fromEntries(entries) };
}

async function storedIn(database, table) {
  const columns = ['id', ...table.columns.map((column) => column.name)];
  const quoted = columns.map((column) => `quote("${column}") as "${column}"`);
  const sql = `select ${quoted} from "${table.name}" t order by t.id`;
  return (await database.execute(sql, [], { rows: 'plain' })).rows;
}

const postgres = await tool.open(tables, { url, seed });
const [importedDatabase, writtenDatabase] = ['imported', 'written'].map((how) =>
  connect({ servers: [address], database: `${name}-${seed}-${how}` }),
);
const baseline = tool.usesBaseline ? await runImport('--print-schema') : undefined;
const imported = await tool.open(tables, { database: importedDatabase, seed, baseline });
const written = await tool.open(tables, { database: writtenDatabase, seed, baseline });

for (const table of tables) {
  for (const row of table.rows) {
    await postgres.add(table.name, objectOf(table, row, 'there'));
    await written.add(table.name, objectOf(table, row, 'here'));
  }
}
await runImport('-s', address, `${name}-${seed}-imported`);

for (const table of tables) {
  const stored = await storedIn(importedDatabase, table);
  assert.equal(stored.length, table.rows.length);
  assert.deepEqual(stored, await storedIn(writtenDatabase, table));
  assert.deepEqual(await imported.all(table.name), await written.all(table.name));

  // A time in another format would make such a query miss rows, without an error.
  for (const { name: column } of table.columns.filter(({ isTime }) => isTime)) {
    for (const row of table.rows.filter((each) => each[column] !== undefined).slice(0, 5)) {
      const since = (on, side) => on.since(table.name, column, objectOf(table, row, side)[column]);
      const expected = await since(postgres, 'there');
      assert.notEqual(expected, 0);
      assert.equal(await since(imported, 'here'), expected, `${column} >= ${row[column]}`);
    }
  }

  await imported.add(table.name, { label: 'next' });
  assert.equal((await imported.all(table.name)).at(-1).id, table.rows.length + 1);
}
process.exit(0);
