import type { LookupFunction } from 'node:net';
import { expect, test } from 'vitest';
import { TestClock } from '../../../../test/fakes/test-clock.ts';
import { codeOf } from '../../base/index.ts';
import { LOOKUP_WAIT_MS, sharedLookup } from './name-lookup.ts';

/** A resolver that answers only when the test says so. */
function resolver() {
  const clock = new TestClock();
  const running: Parameters<LookupFunction>[2][] = [];
  const lookup = sharedLookup((_host, _options, done) => running.push(done), clock);
  const answers: unknown[] = [];
  return {
    clock,
    running,
    answers,
    ask: (host = 'n1') => lookup(host, {}, (error, found) => answers.push(codeOf(error) || found)),
    answer: (address: string) => running.shift()?.(null, address, 4),
    fail: (code: string) => running.shift()?.(Object.assign(new Error(code), { code }), ''),
  };
}

test('callers share one lookup for each name', () => {
  const { ask, answer, answers, running } = resolver();
  for (const host of ['n1', 'n1', 'n2', 'n1']) ask(host);
  expect(running).toHaveLength(2);
  answer('a');
  expect(answers).toEqual(['a', 'a', 'a']);
});

test('a quick answer counts, and the last good address stands in for a slow one', async () => {
  const { ask, answer, answers, clock, running } = resolver();
  for (const address of ['a', 'b']) {
    ask();
    answer(address);
  }
  ask();
  await clock.advance(LOOKUP_WAIT_MS);
  ask();
  await clock.advance(0);
  expect(answers).toEqual(['a', 'b', 'b', 'b']);
  expect(running).toHaveLength(1);
  answer('c');
  ask();
  await clock.advance(LOOKUP_WAIT_MS);
  expect(answers.slice(4)).toEqual(['c']);
});

test('an address outlasts a failure of the name server, but not its word that the name is gone', () => {
  const { ask, answer, answers, fail } = resolver();
  ask();
  answer('a');
  for (const code of ['EAI_AGAIN', 'ENOTFOUND', 'EAI_AGAIN']) {
    ask();
    fail(code);
  }
  expect(answers).toEqual(['a', 'a', 'ENOTFOUND', 'EAI_AGAIN']);
});
