import { expect, test } from 'vitest';
import { TestClock } from '../../../test/fakes/test-clock.ts';
import { type LogIndex, logIndex, pause, term } from '../../common/base/index.ts';
import type { Grant } from '../../common/wire/index.ts';
import { LAGGING_MS, LagWatch } from './lag-watch.ts';
import type { InProcessNode } from './node.ts';

type Done = (index: LogIndex | undefined) => void;

const GRANT = { term: term(3) } as Grant;
const SLOW_MS = 5 * LAGGING_MS;

/** A node that applies `committed` after `applyMs`, and says so after `answerMs`. */
function setUp() {
  const clock = new TestClock();
  const node = {
    isDetached: false,
    applied: logIndex(1),
    committed: logIndex(1),
    applyMs: 1,
    answerMs: 1,
    confirm(_: unknown, done: Done): void {
      const index = node.committed;
      clock.after(node.applyMs, () => {
        node.applied = logIndex(Math.max(node.applied, index));
      });
      clock.after(Math.max(node.applyMs, node.answerMs), () => done(index));
    },
    catchUp: (_: Grant, index: LogIndex, done: Done): void => node.confirm(index, done),
  };
  const watch = new LagWatch(node as unknown as InProcessNode, clock);
  const commit = (): LogIndex => {
    node.committed = logIndex(node.committed + 1);
    return node.committed;
  };
  /** Returns where a transaction runs, and for how long it has held the write lock to find that out. */
  const grant = async (): Promise<[place: string, waitedMs: number]> => {
    const grantedAt = clock.now();
    const caughtUp = await clock.until(watch.forGrant(GRANT, commit()));
    return [caughtUp === undefined ? 'leader' : 'here', clock.now() - grantedAt];
  };
  const sleep = (ms: number) => clock.until(pause(clock, ms));
  return { clock, node, watch, commit, grant, sleep };
}

test('a lagging node is waited for once, and is used again when it keeps up', async () => {
  const { clock, node, watch, grant, sleep } = setUp();
  expect(await grant()).toEqual(['here', 1]);
  node.applyMs = SLOW_MS;
  expect(await grant()).toEqual(['leader', LAGGING_MS]);
  expect(watch.isBehind).toBe(true);
  await sleep(SLOW_MS);
  expect(watch.isBehind).toBe(false);
  // Having the data of a quiet cluster is no evidence that the node keeps up. Its proof still saves a round trip.
  node.applyMs = 1;
  const index = node.committed;
  expect(await clock.until(watch.forGrant(GRANT, index))).toEqual({ proof: { term: 3, index } });
  await sleep(SLOW_MS);
  expect(await grant()).toEqual(['leader', 0]);
  await sleep(2);
  expect(await grant()).toEqual(['here', 1]);
});

test('a node that has the data but answers late is not lagging, and gives no proof', async () => {
  const { clock, node, watch, commit, grant } = setUp();
  node.answerMs = SLOW_MS;
  expect(await clock.until(watch.forGrant(GRANT, commit()))).toEqual({ proof: undefined });
  node.answerMs = 1;
  expect(await grant()).toEqual(['here', 1]);
});

test.for([
  ['keeps up', 1, 1, 2, 0],
  ['is far from the leader', 1, 3 * SLOW_MS, 2, 1],
  ['is busy, and just behind the leader', SLOW_MS + 1.5 * LAGGING_MS, SLOW_MS, 2, 1],
  ['is lagging', 3 * SLOW_MS, 1, undefined, 1],
] as const)('a draft on a node that %s', async ([, applyMs, answerMs, expected, questions]) => {
  const { clock, node, watch, commit } = setUp();
  Object.assign(node, { applyMs, answerMs });
  const index = commit();
  let asked = 0;
  const askLeader = (): Promise<LogIndex> => {
    asked++;
    return pause(clock, SLOW_MS).then(() => index);
  };
  expect(await clock.until(watch.forDraft('app', askLeader))).toBe(expected);
  expect(asked).toBe(questions);
  expect(watch.isBehind).toBe(expected === undefined);
});

test('a draft does not wait a second time for a node that was late for the last grant', async () => {
  const { clock, node, watch, commit, grant } = setUp();
  node.applyMs = SLOW_MS;
  await grant();
  const index = commit();
  const beganAt = clock.now();
  expect(await clock.until(watch.forDraft('app', async () => index))).toBeUndefined();
  expect(clock.now() - beganAt).toBe(LAGGING_MS);
});

test('drafts share a read index of the leader only if it was asked for after they began', async () => {
  const { clock, node, watch, commit } = setUp();
  node.answerMs = 10 * SLOW_MS;
  const asked: string[] = [];
  const begin = (database: string) =>
    watch.forDraft(database, () => {
      const index = node.committed;
      asked.push(database);
      return pause(clock, SLOW_MS).then(() => index);
    });
  const first = commit();
  const drafts = [begin('app'), begin('app'), begin('other')];
  await clock.advance(LAGGING_MS + 1);
  const second = commit();
  drafts.push(begin('other'));
  await clock.advance(LAGGING_MS + 1);
  expect(asked).toEqual(['app', 'other', 'other']);
  expect(await clock.until(Promise.all(drafts))).toEqual([first, first, first, second]);
});
