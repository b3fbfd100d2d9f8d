import { createHash } from 'node:crypto';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { times } from './inputs.ts';
import type { Kind } from './kind.ts';
import { containingWith, INDEX, REPEATABLE, SEARCH } from './substring-recipe.ts';

const TABLE = 'CREATE TABLE document (id text PRIMARY KEY, title text NOT NULL)';
const SYLLABLES = 'ba co di fen gar hul ist jo ka lem mon nu or pre qui ras sto tur ve wil'.split(
  ' ',
);
const WORDS = 5_000;
const SEARCHES = 100;

const bytesOf = (seed: string): Buffer => createHash('sha256').update(seed).digest();

/** The distinct words of the manual, apart from short ones. */
function englishWords(): string[] {
  const pages = globSync(join(import.meta.dirname, '../../docs/**/*.md')).toSorted();
  const text = pages.map((path) => readFileSync(path, 'utf8')).join(' ');
  return [...new Set(text.match(/\b[a-z]{6,}\b/g))];
}

/** Words in which every trigram is common, which is the worst case for an index of trigrams. */
function similarWords(): string[] {
  return times(WORDS, (number) => {
    const bytes = bytesOf(`word ${number}`).subarray(0, 4);
    return Array.from(bytes, (byte) => SYLLABLES[byte % SYLLABLES.length]).join('');
  });
}

function documentOf(number: number, words: readonly string[]): { id: string; title: string } {
  const bytes = bytesOf(`document ${number}`);
  const title = times(5, (i) => words[bytes.readUInt16LE(2 * i) % words.length]).join(' ');
  return { id: bytes.toString('hex', 16), title: `Éd. ${title}` };
}

/** The manual's recipe, beside ILIKE with an index of `pg_trgm`. */
const substringsOf = (kind: string, vocabulary: () => string[]): Kind => ({
  title: `${SEARCHES} searches for a substring in N titles of ${kind}`,
  sizes: [5_000, 50_000],
  peers: { embedded: 'PostgreSQL' },
  async prepare(rig, side, size) {
    const words = vocabulary();
    const documents = JSON.stringify(times(size, (number) => documentOf(number, words)));
    let search: (text: string) => Promise<readonly object[]>;
    if (side === 'PostgreSQL') {
      const pool = await rig.pool();
      await pool.query(
        `CREATE EXTENSION IF NOT EXISTS pg_trgm; DROP TABLE IF EXISTS document; ${TABLE}`,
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
      await database.execute(TABLE);
      await database.execute(
        "INSERT INTO document SELECT value ->> 'id', value ->> 'title' FROM json_each(?)",
        [documents],
      );
      await database.executeMultiple(INDEX + REPEATABLE);
      const containing = containingWith((await rig.quorate()).casefold);
      search = (text) => database.query(SEARCH, [containing(text)]);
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

export const SUBSTRINGS: Kind = substringsOf('English words', englishWords);
export const COMMON_TRIGRAMS: Kind = substringsOf('similar words', similarWords);
