import { createHash } from 'node:crypto';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { times } from './inputs.ts';
import type { Kind } from './kind.ts';
import { INTEGER_KEY, type Recipe, STRING_KEY, searchOf } from './substring-recipe.ts';

const SEARCHES = 100;

const bytesOf = (seed: string): Buffer => createHash('sha256').update(seed).digest();

/** The distinct words of the manual, apart from short ones. */
function englishWords(): string[] {
  const pages = globSync(join(import.meta.dirname, '../../docs/**/*.md')).toSorted();
  const text = pages.map((path) => readFileSync(path, 'utf8')).join(' ');
  return [...new Set(text.match(/\b[a-z]{6,}\b/g))];
}

function documentOf(number: number, words: readonly string[], { key }: Recipe): object {
  const bytes = bytesOf(`document ${number}`);
  const title = times(5, (i) => words[bytes.readUInt16LE(2 * i) % words.length]).join(' ');
  return { id: key === 'TEXT' ? bytes.toString('hex', 16) : number, title: `Éd. ${title}` };
}

/** A recipe of the manual, beside ILIKE with an index of `pg_trgm`. */
const substringsWith = (recipe: Recipe): Kind => ({
  title: `${SEARCHES} searches for a substring in N titles with a key of ${recipe.key}`,
  sizes: [5_000, 50_000],
  peers: { embedded: 'PostgreSQL' },
  async prepare(rig, side, size) {
    const table = `CREATE TABLE document (id ${recipe.key} PRIMARY KEY, title TEXT NOT NULL)`;
    const words = englishWords();
    const documents = JSON.stringify(times(size, (number) => documentOf(number, words, recipe)));
    let search: (text: string) => Promise<readonly object[]>;
    if (side === 'PostgreSQL') {
      const pool = await rig.pool();
      await pool.query(
        `CREATE EXTENSION IF NOT EXISTS pg_trgm; DROP TABLE IF EXISTS document; ${table}`,
      );
      await pool.query(
        'INSERT INTO document SELECT * FROM json_populate_recordset(null::document, $1)',
        [documents],
      );
      await pool.query('CREATE INDEX ON document USING gin (title gin_trgm_ops); ANALYZE document');
      search = async (text) =>
        (await pool.query('SELECT * FROM document WHERE title ILIKE $1', [`%${text}%`])).rows;
    } else {
      const database = await rig.embedded();
      await database.execute(table);
      await database.execute(
        "INSERT INTO document SELECT value ->> 'id', value ->> 'title' FROM json_each(?)",
        [documents],
      );
      await database.executeMultiple(recipe.migration + recipe.repeatable);
      search = searchOf(recipe, database, (await rig.quorate()).casefold);
    }
    const typed = times(SEARCHES, (i) => words[i].slice(1).toUpperCase());
    return {
      async call() {
        let found = 0;
        for (const text of typed) found += (await search(text)).length;
        return found;
      },
    };
  },
});

export const SUBSTRINGS_BY_INTEGER: Kind = substringsWith(INTEGER_KEY);
export const SUBSTRINGS_BY_STRING: Kind = substringsWith(STRING_KEY);
