import { execFileSync } from 'node:child_process';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type ShellWorld, startShellWorld } from '../../../../test/support/cli/shell-world.ts';
import { hasSqlite3 } from '../../../../test/support/engine-pair.ts';
import { ordinarySchema } from '../../../../test/support/migrations/ordinary-schemas.ts';
import { seedsOr } from '../../../../test/support/seeds.ts';

const SEEDS = seedsOr(10);
/** Has bytes that are not UTF-8, and a counter beyond its rows. */
const LEGACY = `CREATE TABLE legacy(id INTEGER PRIMARY KEY AUTOINCREMENT, name);
  INSERT INTO legacy(name) VALUES (0.1), (x'fc'), (NULL); DELETE FROM legacy WHERE id = 3;`;
const LATIN = "INSERT INTO legacy VALUES (0, CAST(x'4dfc' AS TEXT));";
const LOOK = `SELECT id, typeof(name), hex(name) FROM legacy; SELECT * FROM sqlite_sequence ORDER BY name;
  SELECT type, name FROM sqlite_schema ORDER BY name; PRAGMA foreign_key_check;`;

let world: ShellWorld;

beforeAll(async () => {
  world = await startShellWorld();
});

afterAll(() => world.close());

const sqlite3 = (input: string): string =>
  execFileSync('sqlite3', ['-bail', ':memory:'], { input, encoding: 'utf8' });

/** Returns a dump of the sqlite3 program in the form of D1, which cannot export virtual tables. */
function asFromD1(dump: string): string {
  if (dump.includes('CREATE VIRTUAL TABLE')) return dump;
  return `PRAGMA defer_foreign_keys=TRUE;\n${dump.split('\n').slice(2, -2).join('\n')}`;
}

test('a dump keeps an index and a generated column on text keys', async () => {
  const schema = `CREATE TABLE t (name, key AS (quorate_search_key(name)) STORED);
    CREATE UNIQUE INDEX i ON t (quorate_casefold(name)); INSERT INTO t VALUES ('Łódź');`;
  const { text: dump } = await world.run('keys', `${schema}\n.dump`);
  const loaded = await world.run('loaded-keys', `${dump}SELECT key FROM t;`);
  expect(loaded).toMatchObject({ error: '', text: expect.stringContaining('lodz') });
  const { error } = await world.run('loaded-keys', "INSERT INTO t VALUES ('ŁÓDŹ');");
  expect(error).toContain('UNIQUE constraint failed');
});

test.skipIf(!hasSqlite3).each(SEEDS)(
  'a generated database goes from the sqlite3 program through Quorate and back unchanged: seed %i',
  async (seed) => {
    const { sql, dump, original } = ordinarySchema(seed);
    const made = `${sql};\n${LEGACY}\n`;
    // Newer versions of sqlite3 distrust the schema, and then refuse a view that searches.
    const look = `PRAGMA trusted_schema=ON;\n.mode quote\n${dump.map((query) => `${query(original)};\n`).join('')}${LOOK}`;
    const theirs = sqlite3(`${made}.dump`);
    const loaded = await world.run(`seed-${seed}`, seed % 2 === 0 ? theirs : asFromD1(theirs));
    expect(loaded.error).toBe('');
    const { text: ours } = await world.run(`seed-${seed}`, `${LATIN}\n.dump`);
    // A connection sees the virtual tables of a dump only after it has read the schema again.
    const back = sqlite3(`${ours}PRAGMA writable_schema=RESET;${look}`);
    expect(back).toBe(sqlite3(made + LATIN + look));
  },
);
