import { expect, test } from 'vitest';
import { SentStatements } from './sent-statements.ts';

function recorder(): { readonly sent: SentStatements; readonly pass: (ms: number) => void } {
  let now = 0;
  const sent = new SentStatements('1.4', { now: () => now });
  return { sent, pass: (ms) => (now += ms) };
}

test('each statement is reported once a minute, without its data', () => {
  const { sent, pass } = recorder();
  sent.note("insert into user values (1, 'Ada')");
  sent.note("insert into user values (2, 'Bob')");
  sent.note('begin');
  expect(sent.takeNew()).toEqual([{ sql: "insert into user values (1, '')", ageMs: 0 }]);
  sent.note("insert into user values (1, 'Ada')");
  pass(70_000);
  expect(sent.takeNew()).toHaveLength(0);
  sent.note("insert into user values (1, 'Ada')");
  expect(sent.takeNew()).toHaveLength(1);
  pass(5000);
  expect(sent.all()).toEqual([{ sql: "insert into user values (1, '')", ageMs: 5000 }]);
});

test('for an application that generates its statements, the newest 1000 are remembered', () => {
  const { sent, pass } = recorder();
  for (let i = 0; i < 5000; i++) {
    sent.note(`select a${i} from user`);
    if (i % 100 === 99) {
      sent.takeNew();
      pass(70_000);
    }
  }
  const all = sent.all();
  expect(all).toHaveLength(1000);
  expect(all.at(-1)?.sql).toBe('select a4999 from user');
  for (let i = 0; i < 5000; i++) sent.note(`select b${i} from user`);
  expect(sent.takeNew()).toHaveLength(1000);
});

test('a rare statement is recorded among thousands with inlined values', () => {
  const { sent } = recorder();
  const firstUses: string[] = [];
  sent.onFirstUse = (sql) => firstUses.push(sql);
  for (let i = 0; i < 5000; i++) sent.note(`delete from user where id = ${i}`);
  sent.note('select rare from user');
  expect(firstUses).toEqual(['delete from user where id = 1', 'select rare from user']);
});

test('all statements of a script are recorded, and long ones too', () => {
  const { sent } = recorder();
  const wide = `select ${Array.from({ length: 1500 }, (_, i) => `column${i}`).join(', ')} from user`;
  sent.note(`begin; insert into user values ('${'x'.repeat(100_000)};'); ${wide}; commit`);
  expect(sent.all().map(({ sql }) => sql)).toEqual(["insert into user values ('')", wide]);
});
