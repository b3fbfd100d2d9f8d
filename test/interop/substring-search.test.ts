// The manual's recipe for substrings. The oracle is its replacement for ILIKE, which reads every row.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { INTEGER_KEY, STRING_KEY, searchOf } from '../../bench/everyday/substring-recipe.ts';
import { casefold, type QuorateNode } from '../../dist/index.js';
import { IS_FULL_RUN } from '../support/full-run.ts';
import { answerOf, startInProcess, stopAll } from '../support/processes/program.ts';
import { runsOr } from '../support/seeds.ts';
import { directoryForFile, directoryForTest } from '../support/temporary-directory.ts';

const SCAN =
  "SELECT * FROM document WHERE quorate_casefold(title) LIKE quorate_casefold(?) ESCAPE '\\'";
const unit = fc.constantFrom(...'aAbéÉßs 发票😀*?[]^%_"\\', 'e\u0301');

const sorted = (rows: readonly object[]) => rows.map((row) => JSON.stringify(row)).toSorted();

const data = directoryForFile('substrings');
let node: QuorateNode;
beforeAll(async () => {
  node = await startInProcess(data);
});
afterAll(stopAll);

const KEYS = [
  ['TEXT', STRING_KEY, (number: number) => `${['', 'key-', '[a]*'][number % 3]}${number}`],
  ['INTEGER', INTEGER_KEY, (number: number) => BigInt(number * 37)],
] as const;

test.for(IS_FULL_RUN ? KEYS : KEYS.slice(0, 1))(
  'it finds the same rows after writes and a rebuild, with a key of %s',
  async ([type, recipe, idOf]) => {
    const db = node.database(type);
    const folder = directoryForTest('migrations');
    async function migrate(files: Record<string, string>): Promise<void> {
      for (const [name, sql] of Object.entries(files)) writeFileSync(join(folder, name), sql);
      const { code, said } = await answerOf([
        'migrate',
        'up',
        '-m',
        folder,
        '-s',
        node.address,
        '-d',
        type,
      ]);
      expect(code, said).toBe(0);
    }

    const id = fc.nat(40).map<string | bigint>(idOf);
    const title = fc.option(fc.string({ unit, maxLength: 12, size: 'max' }), { freq: 10 });
    const write = fc.oneof(
      fc.tuple(fc.constant('INSERT OR REPLACE INTO document (id, title) VALUES (?, ?)'), id, title),
      fc.tuple(
        fc.constant(
          'INSERT INTO document (id, title) VALUES (?1, ?2) ON CONFLICT DO UPDATE SET title = ?2',
        ),
        id,
        title,
      ),
      fc.tuple(fc.constant('UPDATE OR IGNORE document SET id = ? WHERE id = ?'), id, id),
      fc.tuple(fc.constant('DELETE FROM document WHERE id = ?'), id),
    );
    const writes = await fc.sample(write, { numRuns: 3 * runsOr(60) });
    const writeThird = (third: number) =>
      db.transaction(async (tx) => {
        for (const [sql, ...values] of writes.filter((_, i) => i % 3 === third))
          await tx.execute(sql, values);
      });

    async function compare(): Promise<void> {
      const titles = await db.query('SELECT title FROM document WHERE title IS NOT NULL');
      expect(titles.length).toBeGreaterThan(5);
      for (const [i, { title }] of titles.entries()) {
        for (const length of [i % 3, 3 + (i % 4)]) {
          const typed = [...String(title)]
            .slice(1, 1 + length)
            .join('')
            .toUpperCase();
          const pattern = `%${typed.replace(/[%_\\]/g, '\\$&')}%`;
          const expected = await db.query(SCAN, [pattern]);
          expect(sorted(await searchOf(recipe, db, casefold)(typed)), typed).toEqual(
            sorted(expected),
          );
        }
      }
    }

    const columns = `id ${type} NOT NULL PRIMARY KEY, title TEXT`;
    await migrate({ '1_table.sql': `CREATE TABLE document (${columns})` });
    await writeThird(0);
    await migrate({
      '2_index.sql': recipe.migration,
      'document_search.repeatable.sql': recipe.repeatable,
    });
    expect(await db.query('SELECT DISTINCT segid FROM document_search_idx')).toHaveLength(1);
    await writeThird(1);
    await compare();
    await migrate({
      '3_rebuild.sql': `-- quorate: recreate=document
      CREATE TABLE new_document (${columns}, views INTEGER NOT NULL DEFAULT 0);
      INSERT INTO new_document (id, title) SELECT id, title FROM document;
      DROP TABLE document; ALTER TABLE new_document RENAME TO document;`,
    });
    await writeThird(2);
    await compare();
    const explaining = {
      query: (sql: string, values: string[]) => db.query(`EXPLAIN QUERY PLAN ${sql}`, values),
    };
    expect(await searchOf(recipe, explaining, casefold)('abc')).toMatchObject([
      { detail: expect.stringMatching(/INDEX \d+:[GM]1/) },
      { detail: expect.stringMatching(/^SEARCH document/) },
    ]);
  },
);
