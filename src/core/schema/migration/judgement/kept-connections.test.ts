import { expect, test } from 'vitest';
import { loadSqlite } from '../../../../../proof/sim/platform.ts';
import { SeededRandom } from '../../../../common/base/index.ts';
import { Engine } from '../../../engine/index.ts';
import { ForkStore, FrozenPages, PageStore, SlotArena } from '../../../pages/index.ts';
import { withScratch } from '../schema-copy.ts';
import { withKeptConnection } from './kept-connections.ts';

test('a kept connection is replaced after the engine has closed it, as at the end of a leadership', () => {
  const clock = { wallMs: () => 0 };
  const engine = new Engine(loadSqlite(), { clock, random: new SeededRandom(1) });
  const store = new PageStore(new SlotArena());
  const fork = new ForkStore(store.memory);
  fork.begin(store.published);
  withScratch(engine.open(store), fork, (sql) => sql.rows('create table a (x)'));
  const pages = new FrozenPages(fork);
  const tables = (): string[][] =>
    withKeptConnection(engine.open(store), pages, (sql) =>
      sql.texts('select name from sqlite_schema'),
    );
  expect(tables()).toEqual([['a']]);
  engine.closeAll();
  expect(tables()).toEqual([['a']]);
});
