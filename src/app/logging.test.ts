import { expect, test } from 'vitest';
import { logOrDrop, recordingLogger, recordText } from './logging.ts';
import type { LogRecord } from './options.ts';

function lineOf(
  message: string,
  fields: Parameters<ReturnType<typeof recordingLogger>>[2],
): string {
  const records: LogRecord[] = [];
  recordingLogger((record) => records.push(record))('warn', message, fields);
  return records.map(recordText).join('');
}

test('TESTING 6: names given by a client can neither begin a line of the log nor look like another field', () => {
  const database = 'a\n2026-01-01 error: all is lost';
  expect(lineOf(`no ${database}`, { database, peer: 2n })).toBe(
    'no a\\n2026-01-01 error: all is lost database="a\\n2026-01-01 error: all is lost" peer=2',
  );
  expect(lineOf('x', { reason: 'a level=error', color: '\u001b[31m\u2028' })).toBe(
    'x reason="a level=error" color="\\u001b[31m\\u2028"',
  );
});

test('a long message keeps its beginning and its end, and so does a field', () => {
  const long = `begin ${'x'.repeat(5_000)} end`;
  const line = lineOf(long, { reason: long, peer: 2n });
  expect(line).toMatch(/^begin x+ \[… 4010 characters …\] x+ end reason="begin x.*x end" peer=2$/);
  expect(line.length).toBeLessThan(2_200);
});

test('a record is dropped and counted if the sink throws or rejects', async () => {
  const record: LogRecord = { level: 'warn', message: 'm', time: 0, fields: {} };
  let dropped = 0;
  const sinks = [() => expect.unreachable(), () => Promise.reject(new Error('full')), () => true];
  for (const sink of sinks) logOrDrop(sink, record, () => dropped++);
  await expect.poll(() => dropped).toBe(2);
});

test('the secret of a token reaches no sink', () => {
  const id = 'quorate_0123456789abcdef_';
  const token = id + '7'.repeat(64);
  expect(lineOf(`opened ${token}`, { database: token })).toBe(`opened ${id}… database=${id}…`);
});
