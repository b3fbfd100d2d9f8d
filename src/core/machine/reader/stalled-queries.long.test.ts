import { expect, test } from 'vitest';
import {
  ReaderWorld,
  statementWork,
  submission,
  World,
} from '../../../../test/support/machine/world.ts';
import { TemporaryDisk } from '../../../../test/support/temporary-disk.ts';
import { LIMITS } from '../../../common/base/index.ts';

const CONNECTIONS = 128;
const MANY =
  "with recursive c(n) as (select 1 union all select n + 1 from c where n < 2000) select n, printf('%050d', n) from c";

/** A reader whose connections are all held by queries that nobody reads. */
function exhausted(sql = MANY, limits = {}) {
  const world = new World();
  world.lead();
  const reader = new ReaderWorld(world.machine.directory, world.clock, 0, limits);
  const queries = Array.from({ length: CONNECTIONS }, () => reader.statement(sql));
  const pass = (ms: number) => {
    world.clock.advance(ms);
    reader.collect();
  };
  const codeOf = (request: number) => {
    const end = reader.answers.get(request)?.at(-1)?.end;
    return end?.kind === 'failed' ? end.failure.code : end?.kind;
  };
  return { reader, queries, pass, codeOf };
}

test('128 queries that nobody reads keep nobody out for longer than the idle limit (S2)', () => {
  const { reader, queries, pass, codeOf } = exhausted();
  const waiting = reader.statement('select 1');
  expect(codeOf(waiting)).toBeUndefined();
  pass(LIMITS.transactionIdleMs - 1);
  expect(codeOf(waiting)).toBeUndefined();
  pass(1);
  expect(codeOf(waiting)).toBe('done');
  expect(queries.map((query) => codeOf(query)).filter((code) => code !== undefined)).toEqual([
    'QUERY_STALLED',
  ]);
  // The other queries have been idle for so long that each newcomer gets a place at once.
  expect(codeOf(reader.statement('select 2'))).toBe('done');
});

test('the query that was read last stays longest', () => {
  const { reader, queries, pass, codeOf } = exhausted();
  pass(LIMITS.transactionIdleMs - 10);
  for (const request of queries.slice(0, -1)) reader.send({ kind: 'credit', request, batches: 1 });
  const waiting = reader.statement(MANY);
  pass(10);
  expect(codeOf(waiting)).toBeUndefined();
  expect(reader.answers.get(waiting)).toHaveLength(2);
  expect(queries.filter((query) => codeOf(query) !== undefined)).toEqual([queries.at(-1)]);
});

test('while nobody waits for a connection a query may be read as slowly as one likes', () => {
  const { reader, queries, pass, codeOf } = exhausted();
  pass(100 * LIMITS.transactionIdleMs);
  for (const request of queries) reader.send({ kind: 'credit', request, batches: 1000 });
  expect(new Set(queries.map((query) => codeOf(query)))).toEqual(new Set(['done']));
});

test('queries that nobody reads share the limit on memory, until they end (E12)', () => {
  const holding = `${MANY}, (select randomblob(300000) as b limit 1) where length(b) > n`;
  const { reader, queries, codeOf } = exhausted(holding, { statementMemoryBytes: 4_000_000 });
  const paused = queries.filter((query) => codeOf(query) === undefined);
  expect(new Set(queries.map(codeOf))).toEqual(new Set([undefined, 'SQLITE_NOMEM']));
  expect(paused.length).toBeLessThan(20);
  expect(codeOf(reader.statement('select 1'))).toBe('done');
  for (const request of paused) reader.send({ kind: 'credit', request, batches: 1_000 });
  expect(new Set(paused.map(codeOf))).toEqual(new Set(['done']));
  expect(paused.map(() => codeOf(reader.statement(holding)))).not.toContain('SQLITE_NOMEM');
});

test('after a large row, a queued query that was interrupted produces no rows', () => {
  const world = new World();
  world.lead();
  const reader = new ReaderWorld(world.machine.directory, world.clock);
  for (const request of [1, 2, 3])
    reader.port.put(submission(request, statementWork('select zeroblob(1000000)')));
  reader.send({ kind: 'interrupt', request: 2 });
  const hasRows = (request: number) =>
    reader.answers.get(request)?.some(({ rows }) => rows.length > 0);
  expect([1, 2, 3].map(hasRows)).toEqual([true, false, true]);
  expect(reader.code(2)).toBe('SQLITE_INTERRUPT');
});

/** Sorts 20 MB, of which all but the cache goes to a temporary file. */
const SORTED =
  "with recursive c(n) as (select 1 union all select n + 1 from c where n < 20000) select printf('%01000d', n) from c order by -n";

test('abandoned sorts give their files to a live one, but only after the idle limit, and only they (S2)', () => {
  const world = new World();
  world.lead();
  const limits = { temporaryBytes: 25_000_000 };
  const disk = new TemporaryDisk();
  const reader = new ReaderWorld(world.machine.directory, world.clock, 0, limits, () =>
    disk.file(),
  );
  const codeOf = (request: number) => {
    const end = reader.answers.get(request)?.at(-1)?.end;
    return end?.kind === 'failed' ? end.failure.code : end?.kind;
  };
  const [unsorted, abandoned] = [reader.statement(MANY), reader.statement(SORTED)];
  expect(codeOf(reader.statement(SORTED))).toBe('SQLITE_FULL');
  world.clock.advance(LIMITS.transactionIdleMs);
  const live = reader.statement(SORTED);
  expect([unsorted, abandoned, live].map(codeOf)).toEqual([undefined, 'QUERY_STALLED', undefined]);
  reader.send({ kind: 'credit', request: live, batches: 100_000 });
  expect(codeOf(live)).toBe('done');
});
