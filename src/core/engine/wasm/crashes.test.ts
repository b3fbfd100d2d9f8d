import { expect, test } from 'vitest';
import { deepStatement } from '../../../../test/support/deep-statements.ts';
import { EnginePair, one, rows, testEngine } from '../../../../test/support/engine-pair.ts';
import { LIMITS } from '../../../common/base/index.ts';
import type { Connection, FaultPoint } from '../index.ts';
import { STACK_LIMIT } from './entry-checks.ts';

/** Leaves SQLite so little of its own stack that it overflows before V8's does. Returns where the stack ends. */
function shortenStack({ library }: Connection): number {
  const limit = library.words[STACK_LIMIT];
  library.exports._emscripten_stack_restore((limit + 32 * 1024) & -16);
  return limit;
}

test("an overflow of SQLite's own stack is noticed before it overwrites anything (E15)", () => {
  const { schema, query } = deepStatement('inlined sums', 5);
  const { writer, engine } = new EnginePair();
  writer.execute(schema);
  const limit = shortenStack(writer);
  const below = writer.library.bytes.slice(limit - 32 * 1024, limit - 12 * 1024);
  expect(() => one(writer, query)).toThrow('Maximum call stack size exceeded in SQLite');
  expect(writer.library.bytes.slice(limit - 32 * 1024, limit - 12 * 1024)).toEqual(below);
  expect(engine.crash?.isContained).toBe(true);
});

test("after an overflow of V8's stack, the instance commits nothing, and frees what it holds (E15)", () => {
  const { schema, query } = deepStatement('inlined sums', 150);
  const pair = new EnginePair();
  pair.write(schema);
  pair.writer.execute('BEGIN; INSERT INTO result VALUES (1)');
  const reader = pair.open();
  expect(() => one(reader, query)).toThrow('Maximum call stack size exceeded');
  expect(() => pair.writer.execute('COMMIT')).toThrow('Maximum call stack size exceeded');
  pair.engine.abandon();
  expect([pair.writer.closed, reader.closed, pair.store.hasWriter]).toEqual([true, true, false]);
  const next = testEngine().open(pair.store);
  next.pinPolicy = 'head';
  next.execute('INSERT INTO result VALUES (2)');
  expect(rows(next, 'SELECT a FROM result')).toEqual([[2]]);
});

test.each<[FaultPoint, boolean]>([
  ['page', true],
  ['allocation', true],
  ['commit', false],
])(
  'a defect at a %s ends the instance, which knows whether that is all (E15)',
  (at, isContained) => {
    let isArmed = false;
    const strikes = (point: FaultPoint): boolean => {
      if (isArmed && point === at) throw new TypeError('a defect');
      return false;
    };
    const pair = new EnginePair({ faults: { strikes } });
    pair.write('CREATE TABLE t (a)');
    const cold = pair.open({}, 'head');
    isArmed = true;
    expect(() => cold.execute('INSERT INTO t VALUES (zeroblob(10000))')).toThrow('a defect');
    expect(pair.engine.crash?.isContained).toBe(isContained);
    if (isContained) expect(pair.store.unsealedPages).toBe(0);
  },
);

test('an abandoned instance closes its temporary files (HELD)', () => {
  let open = 0;
  const ignore = (): number => 0;
  const temporaryFile = () => {
    open++;
    const methods = { read: ignore, write: ignore, truncate: ignore, size: ignore };
    return { ...methods, shared: { descriptor: 0 }, close: () => void open-- };
  };
  const { writer, engine } = new EnginePair({ temporaryFile, cacheBytes: 2 ** 20 });
  writer.execute('CREATE TEMP TABLE t (a); BEGIN');
  for (let i = 0; i < 8; i++) writer.execute('INSERT INTO t VALUES (randomblob(1000000))');
  expect(open).toBeGreaterThan(0);
  engine.abandon();
  expect(open).toBe(0);
});

test('a hook stops a compilation, and the transaction and its full-text index go on (E16)', () => {
  const { schema, query } = deepStatement('inlined CASE', 40);
  let checksMax = Number.POSITIVE_INFINITY;
  const pair = new EnginePair({}, { hooks: { compiling: (checks) => checks > checksMax } });
  pair.write(`${schema}; CREATE VIRTUAL TABLE f USING fts5 (text)`);
  pair.writer.execute("BEGIN; INSERT INTO f VALUES ('before')");
  const before = pair.engine.usedBytes;
  for (checksMax = 0; checksMax < 40; checksMax++) {
    expect(() => one(pair.writer, query)).toThrow(
      expect.objectContaining({ code: 'SQLITE_INTERRUPT' }),
    );
  }
  expect(pair.engine.usedBytes).toBeLessThan(before + 10_000);
  expect(pair.engine.memory.buffer.byteLength).toBeLessThan(LIMITS.statementMemoryBytes / 8);
  pair.write("INSERT INTO f VALUES ('after'); COMMIT");
  expect(one(pair.writer, "SELECT count(*) FROM f WHERE f MATCH 'before OR after'")).toBe(2);
  expect(one(pair.writer, 'PRAGMA integrity_check')).toBe('ok');
});
