/*
 * node compare.mjs ADDRESS BUILD FIRST_SEED RUNS TOOL...
 *
 * Applies generated histories with each tool's migrator on plain SQLite, and with the package `quorate` that is
 * installed beside this file. Prints a line of JSON for each migration, so the outputs of two builds can be compared.
 * A history ends at its first `fault`. BUILD is a folder `dist`, for the random numbers.
 *
 * A tool's module exports `kinds`, `migrate`, and `generate` unless it is a schema builder. For SQL files it also
 * exports `filesOf`, and for modules `up`, and `handle` or `hasClasses`. With `isSameIfLenient`, a second database gets
 * the history under `lenientUntil`.
 */
import { copyFileSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import process from 'node:process';
import { isDeepStrictEqual } from 'node:util';
import { connect, migrationsFromFolder, startNode } from 'quorate';
import { generateHistory, SEARCH } from './history.mjs';
import { contentsOf, withPlain } from './plain.mjs';

const [address, build, firstSeed, runs, ...toolNames] = process.argv.slice(2);
const { SeededRandom, randomBelow } = await import(`${build}/common/base/index.js`);
const OFF = 'PRAGMA foreign_keys = OFF';

const root = mkdtempSync(join(tmpdir(), 'quorate-histories-'));
process.on('exit', () => rmSync(root, { recursive: true, force: true }));
let paths = 0;
const newPath = () => join(root, `${paths++}`);
const log = () => undefined;
const node = await startNode({ temporary: true, address, electionTimeoutMs: 10_000, log });

/** Each deployment gets a new folder, because Node would not load an edited module again. */
function writeFolder(tool, migrations) {
  const headerOf = ({ mayLoseRows }) =>
    mayLoseRows.length > 0 ? `-- quorate: mayLoseRows=${mayLoseRows}\n` : '';
  const moduleOf = ({ number, generated, appended, mayLoseRows }) => [
    `${number}_step.mjs`,
    `import * as tool from '${tool.url}';
    export const mayLoseRows = ${JSON.stringify(mayLoseRows)};
    const run = (handle) => tool.up(handle, ...${JSON.stringify([generated, appended])});
    export ${tool.hasClasses ? `class Step${1_700_000_000_000 + number} { up(runner) { return run(runner); } }` : 'const up = run;'}`,
  ];
  const folder = newPath();
  for (const [name, text] of tool.filesOf?.(migrations, headerOf) ?? migrations.map(moduleOf)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), text);
  }
  return folder;
}

/** Returns the error, if any. */
async function deploy(tool, name, list, isLenient = false) {
  const { number } = list.at(-1);
  const lenientUntil = isLenient ? `${tool.filesOf ? '000' : ''}${number}_step` : undefined;
  const options = { handle: tool.handle, lenientUntil };
  const migrations = await migrationsFromFolder(writeFolder(tool, list), options);
  const db = connect({ servers: [address], database: name, schema: { migrations }, log });
  try {
    await db.schema.ready();
    await db.schema.up();
    return undefined;
  } catch (error) {
    return error;
  } finally {
    await db.close();
  }
}

/** Changes a copy of a plain database. Returns { file, contents, hasOrphans } or { error }. */
async function onCopy(original, change) {
  const file = newPath();
  copyFileSync(original, file);
  try {
    await change(file);
  } catch (error) {
    return { error };
  }
  return withPlain(file, true, async (db) => ({
    file,
    contents: await contentsOf((sql) => db.prepare(sql).all()),
    hasOrphans: db.pragma('foreign_key_check').length > 0,
  }));
}

/** Returns what Quorate must make of a migration, and the `basis` of that: the tool's result, or one of the exceptions. */
async function expectedOf(tool, file, migration) {
  const byTool = (appended, hasKeys) =>
    onCopy(file, (copy) =>
      tool.migrate(copy, { ...migration, appended }, hasKeys, (list) => writeFolder(tool, list)),
    );
  const { appended, mayLoseRows } = migration;
  const intact = await byTool([], false);
  if (intact.error) throw intact.error;
  const bySqlite = async (basis) => ({
    basis,
    ...(await onCopy(intact.file, (copy) =>
      withPlain(copy, true, (db) => db.exec(appended.join(';'))),
    )),
  });
  const unedited = tool.turnsKeysOff ? intact : await byTool([], true);
  if (!isDeepStrictEqual(unedited.contents, intact.contents))
    return bySqlite('the DROP harms the tool');
  // A tool that runs in a transaction ignores the pragma.
  if (appended.includes(OFF)) return bySqlite('remedy');
  if (tool.handle && tool.turnsKeysOff && mayLoseRows.length > 0) return bySqlite('remedy');
  const own = appended.length === 0 ? unedited : await byTool(appended, true);
  return own.hasOrphans ? bySqlite('the tool leaves orphans') : { basis: 'tool', ...own };
}

/** Whether RESTRICT stops a REPLACE after a file's rebuild. Version 0.4.0 applied that without a loss, so it must keep its result. */
function isRestrictedReplace(tool, { generated }, edit, { error }) {
  const isRebuildFile = tool.filesOf && String(generated).includes('PRAGMA foreign_keys=OFF');
  // SQLite carries out RESTRICT as a trigger, and Drizzle wraps its error.
  const { code } = error?.cause ?? error ?? {};
  return isRebuildFile && edit?.kind === 'replace' && code === 'SQLITE_CONSTRAINT_TRIGGER';
}

/** Returns the migration with the remedy that an error offers; undefined if it offers none that is left to try. */
function withRemedy(tool, migration, { detach, prefersOff }, { message }) {
  const { appended, mayLoseRows } = migration;
  if ((prefersOff || tool.turnsKeysOff) && message.includes(OFF) && !appended.includes(OFF)) {
    return { ...migration, appended: [OFF, ...appended] };
  }
  const [, table] =
    /list (\w+) in mayLoseRows/.exec(message) ??
    /table (\w+) had .* in mayLoseRows/.exec(message) ??
    [];
  if (table && !mayLoseRows.includes(table))
    return { ...migration, mayLoseRows: [...mayLoseRows, table] };
  const isReferred = /change the referring rows first|FOREIGN KEY constraint failed/i.test(message);
  if (!isReferred || detach.every((sql) => appended.includes(sql))) return undefined;
  return { ...migration, appended: [...detach, ...appended] };
}

/** Returns the migration with the statements that an error asks for to fill the index again; undefined for other errors. */
function withReindex(migration, { reindex }, { message }) {
  const [rebuild] = /INSERT INTO \S+ VALUES\('rebuild'\)/.exec(message) ?? [];
  if (rebuild === undefined || migration.reindexes) return undefined;
  const added = message.includes('delete-all') ? reindex : [rebuild];
  return { ...migration, appended: [...migration.appended, ...added], reindexes: true };
}

/** Whether the tool's own migrator leaves an index that finds other rows. Only then may Quorate refuse. */
async function harmsSearch(tool, file, migration) {
  const search = (path) => withPlain(path, true, (db) => db.prepare(SEARCH).all());
  const migrated = await expectedOf(tool, file, { ...migration, appended: [] });
  return !isDeepStrictEqual(await search(file), await search(migrated.file));
}

/** Leaves out the search results whose rows are gone on SQLite too, as after a cascade. */
async function remainingIn(file, found) {
  const ids = await withPlain(file, true, (db) => db.prepare('select id from doc').pluck().all());
  return found.filter((row) => ids.includes(JSON.parse(row).id));
}

function differenceOf(expected, actual) {
  if (isDeepStrictEqual(expected, actual)) return undefined;
  const only = (lines, others) => lines.filter((line) => !others.includes(line));
  return { missing: only(expected, actual), extra: only(actual, expected) };
}

/** Applies the last of `applied` to a second database under `lenientUntil`. Returns the fault, if any. */
async function lenientFault(tool, twin, applied, expected) {
  const error = await deploy(tool, twin.name, applied, tool.isSameIfLenient(applied.at(-1)));
  const fault =
    error?.message ?? differenceOf(expected, await contentsOf((sql) => twin.query(sql)));
  return fault && { lenient: fault };
}

async function* runHistory(tool, name, db, twin, steps) {
  const contents = () => contentsOf((sql) => db.query(sql));
  const search = async () => (await db.query(SEARCH)).map((row) => JSON.stringify(row));
  const applied = [];
  let file = newPath();
  writeFileSync(file, '');
  for (const [number, step] of steps.entries()) {
    const { changes, edit, rows } = step;
    const generated = (await tool.generate?.(step, file)) ?? changes;
    const report = {
      number,
      changes: changes.map(({ kind }) => kind),
      edit: edit?.kind,
      refusals: [],
    };
    const before = await contents();
    const found = number === 0 ? [] : await search();
    let migration = { number, generated, appended: edit?.statements ?? [], mayLoseRows: [] };
    for (;;) {
      const error = await deploy(tool, name, [...applied, migration]);
      if (error === undefined) break;
      report.refusals.push(error.code);
      const statements = tool.corrected?.(migration.generated, error);
      const corrected =
        (statements && { ...migration, generated: statements }) ??
        withReindex(migration, step, error) ??
        (edit && withRemedy(tool, migration, edit, error));
      const fault = corrected ? differenceOf(before, await contents()) : error.message;
      if (fault) return yield { ...report, fault, migration };
      migration = corrected;
    }
    if (migration.reindexes && !(await harmsSearch(tool, file, migration)))
      return yield { ...report, fault: 'it was refused, but leaves the index intact', migration };
    let expected = await expectedOf(tool, file, migration);
    if (isRestrictedReplace(tool, migration, edit, expected)) {
      const appended = [OFF, ...migration.appended];
      expected = { ...(await expectedOf(tool, file, { ...migration, appended })), basis: '0.4.0' };
    }
    const fault = expected.error
      ? `it is applied, but fails on SQLite: ${expected.error.message}`
      : (differenceOf(expected.contents, await contents()) ??
        differenceOf(await remainingIn(expected.file, found), await search()) ??
        (twin && (await lenientFault(tool, twin, [...applied, migration], expected.contents))));
    if (fault) return yield { ...report, fault, migration };
    yield { ...report, basis: expected.basis, reindexes: migration.reindexes };
    applied.push(migration);
    file = expected.file;
    await withPlain(file, true, (plain) => plain.exec(rows));
    await db.executeMultiple(`begin; ${rows}; commit`);
    await twin?.executeMultiple(`begin; ${rows}; commit`);
    if (!step.vacuums) continue;
    await withPlain(file, true, (plain) => plain.exec('vacuum'));
    await db.execute('vacuum');
    await twin?.execute('vacuum');
  }
}

for (const toolName of toolNames) {
  const url = import.meta.resolve(`./${toolName}.mjs`);
  const tool = { ...(await import(url)), url };
  for (let seed = Number(firstSeed); seed < Number(firstSeed) + Number(runs); seed++) {
    const random = new SeededRandom(seed);
    const below = (limit) => randomBelow(random, limit);
    const steps = generateHistory({ below, pick: (list) => list[below(list.length)] }, tool.kinds);
    const name = `${toolName}-${seed}`;
    const db = node.database(name, { rows: 'plain' });
    const twin = tool.isSameIfLenient && node.database(`lenient-${name}`, { rows: 'plain' });
    for await (const report of runHistory(tool, name, db, twin, steps)) {
      console.log(JSON.stringify({ tool: toolName, seed, ...report }));
    }
    await db.close();
    await twin?.close();
  }
}
await node.close();
// The pools of Knex and Sequelize that `handle` has created would keep the process alive for a while.
process.stdout.write('', () => process.exit());
