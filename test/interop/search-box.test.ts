import { execFileSync } from 'node:child_process';
import { expect, onTestFinished, test } from 'vitest';
import { searchQuery, startNode } from '../../src/index.ts';
import { LANGUAGES, SEARCH, SHOPS, TRIGGERS } from '../support/search-box.ts';
import { directoryForFile } from '../support/temporary-directory.ts';
import { POSTGRES_PROGRAMS, postgresProblem, startPostgres } from './postgres.ts';

const data = directoryForFile('postgres');

/** PostgreSQL's counterpart of the recipe: no stemming, no accents, and each word as a prefix. */
const POSTGRES_SEARCH = `create extension unaccent;
  select json_agg(array(
    select n - 1 from json_array_elements_text(search -> 'sentences') with ordinality as sentence(text, n)
    where to_tsvector('simple', unaccent(text))
      @@ regexp_replace(plainto_tsquery('simple', unaccent(search ->> 'typed'))::text, $$'( |$)$$, $$':*\\1$$, 'g')::tsquery
    order by n) order by at)
  from json_array_elements(:'searches') with ordinality as searches(search, at)`;

test.skipIf(postgresProblem !== undefined)(
  `the manual's search box finds all that PostgreSQL finds (${postgresProblem ?? 'installed'})`,
  async () => {
    const postgres = await startPostgres(data);
    onTestFinished(async () => void (await postgres.stop()));
    const searches = LANGUAGES.flatMap(({ name, sentences, searches: own }) =>
      Object.keys(own).map((typed) => ({ name, sentences, typed })),
    );
    const psql = (database: string, input: string): string =>
      execFileSync(
        `${POSTGRES_PROGRAMS}/psql`,
        [
          '-XAtq',
          '-v',
          'ON_ERROR_STOP=1',
          '-v',
          `searches=${JSON.stringify(searches)}`,
          `${postgres.url}/${database}`,
        ],
        { input, encoding: 'utf8', env: { PGCLIENTENCODING: 'UTF8' } },
      );
    psql('postgres', "create database words template template0 locale 'C.UTF-8'");
    const theirs: number[][] = JSON.parse(psql('words', POSTGRES_SEARCH));

    await using node = await startNode({ temporary: true });
    const db = node.database('app');
    await db.executeMultiple(SHOPS + TRIGGERS);
    const differing = new Set<string>();
    for (const [i, { name, sentences, typed }] of searches.entries()) {
      await db.execute('delete from shop');
      const insert = 'insert into shop (id, name) select key, value from json_each(?)';
      await db.execute(insert, [JSON.stringify(sentences)]);
      const ours = (await db.query(SEARCH, [searchQuery(typed)])).map(({ id }) => id);
      expect(ours, typed).toEqual(expect.arrayContaining(theirs[i]));
      if (ours.length > theirs[i].length) differing.add(name);
    }
    // PostgreSQL keeps Arabic's vowel marks and Hindi's nukta, and finds no word inside a sentence without spaces.
    expect([...differing]).toEqual(['Arabic', 'Hindi', 'Chinese', 'Japanese', 'Korean', 'Thai']);
  },
);
