import { expect, test } from 'vitest';
import { EnginePair, testEngine } from '../../../../../test/support/engine-pair.ts';
import { PageStore, SlotArena } from '../../../pages/index.ts';
import { TextKeySearch } from './text-key-search.ts';

test('the search reads many databases in slices, and follows their schemas and the members', () => {
  const shop = new EnginePair();
  shop.write(`create table user (a); create index i on user (quorate_casefold(a));
    create table plain (quorate_casefold default 'quorate_casefold(a)')`);
  const databases = new Map<string, { store: PageStore }>();
  for (let i = 0; i < 6; i++) databases.set(`empty${i}`, { store: new PageStore(new SlotArena()) });
  databases.set('shop', shop);
  const members = { lackTextKeys: false };
  const timers: (() => void)[] = [];
  const reports: string[] = [];
  let now = 0;
  const search = new TextKeySearch({
    databases,
    members,
    engine: testEngine(),
    clock: { now: () => (now += 3) },
    after(_delayMs, run) {
      timers.push(run);
      return { cancel: () => undefined };
    },
    port: {
      post(message) {
        if (message.kind === 'text-keys') reports.push(message.tables.map((t) => t.table).join());
      },
    },
  });
  const slicesAfterChange = (): number => {
    search.schedule();
    let slices = 0;
    for (; timers.length > 0; slices++) timers.shift()?.();
    return slices;
  };

  expect(slicesAfterChange()).toBe(0);
  members.lackTextKeys = true;
  expect(slicesAfterChange()).toBeGreaterThan(2);
  expect(slicesAfterChange()).toBe(1);
  shop.write('drop index i; create view v as select quorate_search_key(a) from user');
  slicesAfterChange();
  shop.write('create view w as select quorate_search_words(a) from user');
  slicesAfterChange();
  members.lackTextKeys = false;
  slicesAfterChange();
  expect(reports).toEqual(['user', 'v', 'v,w', '']);
});
