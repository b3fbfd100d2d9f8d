// Follows the manual's page on porting a Prisma application. Arguments: the page's samples as JSON, the URL of an empty database.
// The environment has the variables of a member.
import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { PrismaPg } from '@prisma/adapter-pg';

const { program, setUp, diffs, types, commands } = JSON.parse(process.argv[2]);
const url = process.argv[3];
const [schema, ...queries] = diffs;
const sideOf = (diff, sign) =>
  diff
    .split('\n')
    .filter((line) => line.startsWith(' ') || line.startsWith(sign))
    .map((line) => line.slice(1))
    .join('\n');

for (const [sign, output] of [
  ['-', 'generated-there'],
  ['+', 'generated'],
]) {
  const generator = `generator client {\nprovider = "prisma-client-js"\noutput = "${output}"\n}\n`;
  writeFileSync(`${output}.prisma`, generator + sideOf(schema, sign));
  const words = ['node_modules/prisma/build/index.js', 'generate', '--schema', `${output}.prisma`];
  execFileSync(process.execPath, words);
}

// The tables are as Prisma Migrate declares them.
const { PrismaClient } = await import('./generated-there/index.js');
const there = new PrismaClient({ adapter: new PrismaPg({ connectionString: url }) });
await there.$executeRaw`CREATE TYPE "Priority" AS ENUM ('LOW', 'MEDIUM', 'HIGH')`;
await there.$executeRaw`CREATE TABLE "Ticket" (id SERIAL PRIMARY KEY, title VARCHAR(200) NOT NULL UNIQUE,
  opened TIMESTAMPTZ(3) NOT NULL DEFAULT CURRENT_TIMESTAMP, tags TEXT[], priority "Priority" NOT NULL DEFAULT 'LOW',
  details JSONB, done BOOLEAN NOT NULL DEFAULT false)`;
mkdirSync('prisma/migrations/20270101000000_first', { recursive: true });
writeFileSync(
  'prisma/migrations/20270101000000_first/migration.sql',
  `CREATE TABLE "Ticket" (id INTEGER NOT NULL PRIMARY KEY AUTOINCREMENT, title TEXT NOT NULL,
    opened DATETIME NOT NULL DEFAULT CURRENT_TIMESTAMP, tags JSONB NOT NULL DEFAULT '[]', priority TEXT NOT NULL DEFAULT 'LOW',
    details JSONB, done BOOLEAN NOT NULL DEFAULT false);
  CREATE UNIQUE INDEX "Ticket_title_key" ON "Ticket" (title);`,
);
await there.ticket.createMany({
  data: [
    {
      title: 'Lamp flickers',
      tags: ['bug', 'home'],
      priority: 'MEDIUM',
      details: { customer: { plan: 'pro' } },
    },
    {
      title: 'No éclair left',
      tags: ['debug'],
      priority: 'HIGH',
      details: { source: 'mail', id: 7 },
    },
    { title: 'Loose clamp' },
  ],
});

writeFileSync('db.ts', setUp);
const [starting, importing] = commands;
// Node runs this file without tsx. The wrapper only says when the member is ready.
const file = starting.replace('npx tsx', '').trim();
writeFileSync('ready.mjs', `await import('./${file}'); console.log('ready');`);
const member = spawn(process.execPath, ['ready.mjs'], { stdio: ['ignore', 'pipe', 'inherit'] });
await once(member.stdout, 'data');
try {
  const quorate = `"${process.execPath}" "${program}"`;
  execFileSync('bash', ['-c', importing.replace('npx quorate', quorate)], {
    env: { ...process.env, DATABASE_URL: url },
    timeout: 120_000,
  });
} finally {
  member.kill('SIGINT');
}
await once(member, 'exit');
const { db: here } = await import('./db.ts');

assert.notEqual(types.length * queries.length, 0);
const typeOf = (value) => {
  if (typeof value !== 'object') return typeof value;
  return 'toFixed' in value ? 'Decimal' : value.constructor.name;
};
for (const [expression, ...expected] of types) {
  const sql = `SELECT ${expression} AS value FROM "Ticket" WHERE id = 1 GROUP BY id`;
  const rows = [await there.$queryRawUnsafe(sql), await here.$queryRawUnsafe(sql)];
  assert.deepEqual(
    [expression, ...rows.map(([{ value }]) => typeOf(value))],
    [expression, ...expected],
  );
}

const AsyncFunction = (async () => {}).constructor;
/** Runs one side of a sample, and returns its last constant. */
function run(db, diff, sign) {
  const code = sideOf(diff, sign);
  const [, name] = [...code.matchAll(/^const (\w+)/gm)].at(-1);
  return new AsyncFunction('db', `${code}\nreturn ${name};`)(db);
}

for (const diff of queries) {
  const expected = await run(there, diff, '-');
  assert.notDeepEqual(expected, [], diff);
  // The old code fails, or has another result. Either way, this rolls it back.
  const unported = await here
    .$transaction(async (tx) => Promise.reject(await run(tx, diff, '-')))
    .catch((outcome) => outcome);
  assert.notDeepEqual(unported, expected, diff);
  if (diff.includes('push')) assert.deepEqual(unported.tags, { push: 'urgent' });
  assert.deepEqual(await run(here, diff, '+'), expected, diff);
}
process.exit(0);
