/*
 * node prisma-advice.mjs QUORATE_COMMAND
 *
 * Has Prisma add fields to a filled table, and edits each migration as `quorate migrate check` advises. The rows must then
 * have the values of Prisma's schema, and Prisma must find nothing left to migrate.
 */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { connect, migrationsFromFolder, startNode } from 'quorate';
import { withPlain } from './plain.mjs';
import { datamodelOf, diff, diffFromFile } from './prisma.mjs';

const CASES = [
  { field: 'added Json @default("[]")', codes: ['V5', 'S6'], value: '[]' },
  { field: 'added Json? @default("[\\"user\\"]")', codes: ['V5'], value: '["user"]' },
  {
    field: 'added Int?\nauthor User? @relation(fields: [added], references: [id])',
    list: 'posts Post[]',
    codes: ['S6'],
    value: null,
  },
];

function schemaWith(field = '', list = '') {
  return datamodelOf([
    `model User {\nid Int @id\n${list}\n}`,
    `model Post {\nid Int @id @default(autoincrement())\n${field}\ntitle String\n@@index([title])\n}`,
  ]);
}

function save(folder, name, sql) {
  mkdirSync(join(folder, name), { recursive: true });
  writeFileSync(join(folder, name, 'migration.sql'), sql);
}

function check(folder) {
  const command = [process.argv[2], 'migrate', 'check', '-m', folder, '--json'];
  const { status, stdout } = spawnSync(process.execPath, command, { encoding: 'utf8' });
  return { status, findings: JSON.parse(stdout) };
}

function followed(sql, { code, fix }) {
  if (code === 'S6') return fix.slice(fix.indexOf('ALTER TABLE'));
  return sql.replace(/DEFAULT \[.*\]/, /DEFAULT '.*?'/.exec(fix)[0]);
}

const node = await startNode({ temporary: true, log: () => undefined });

async function deploy(folder, database) {
  const schema = { migrations: await migrationsFromFolder(folder) };
  await using db = connect({ servers: [node.address], database, schema, log: () => undefined });
  await db.schema.ready();
}

for (const [i, { field, list, codes, value }] of CASES.entries()) {
  const [folder, name] = [mkdtempSync(join(import.meta.dirname, 'advice-')), `app-${i}`];
  const db = node.database(name, { rows: 'plain' });
  const first = await diff({ tag: 'empty' }, schemaWith());
  save(folder, '20270101000000_first', first);
  await deploy(folder, name);
  await db.execute("insert into Post (title) values ('one')");
  let sql = await diff(schemaWith(), schemaWith(field, list));
  save(folder, '20270102000000_field', sql);
  for (const code of codes) {
    const { status, findings } = check(folder);
    assert.equal(status, code === 'V5' ? 4 : 0);
    if (code === 'V5') await assert.rejects(deploy(folder, name), /write DEFAULT '\[/);
    sql = followed(
      sql,
      findings.find((each) => each.code === code),
    );
    save(folder, '20270102000000_field', sql);
  }
  assert.deepEqual(check(folder), { status: 0, findings: [] });
  await deploy(folder, name);
  assert.deepEqual(await db.query('select added from Post'), [{ added: value }]);
  const file = `${folder}.db`;
  await withPlain(file, true, (plain) => plain.exec(first + sql));
  assert.match(await diffFromFile(file, schemaWith(field, list)), /empty migration/);
}
await node.close();
process.stdout.write('all advice holds\n');
