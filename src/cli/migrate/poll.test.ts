import { expect, test } from 'vitest';
import { QuorateError } from '../../common/base/index.ts';
import type { Wait } from '../../migrations/index.ts';
import { View } from './display/view.ts';
import { EXIT, endAtTimeout, type PollOutcome, type PollResult, pollUntilDone } from './poll.ts';

const NOTHING: PollResult = { statuses: [], waits: [] };

function wait(obstacle: Wait['obstacle']): Wait {
  return {
    namespace: 'app',
    migration: '2',
    obstacle,
    participants: [],
    why: 'why',
    commands: [['exclude', '3']],
  };
}

/** Follows a migration with these states, the last one repeated. Resolves to the end and the printed lines. */
async function followed(
  steps: readonly (PollResult | Error)[],
  { timeoutMs, abortAt }: { readonly timeoutMs?: number; readonly abortAt?: number } = {},
): Promise<{
  readonly end: PollOutcome;
  readonly lines: readonly string[];
  readonly looks: number;
}> {
  let written = '';
  let looks = 0;
  const screen = {
    columns: undefined,
    now: () => 0,
    write: (text: string) => {
      written += text;
    },
  };
  const abort = new AbortController();
  const end = await pollUntilDone({
    view: new View(screen, false),
    target: { servers: 'a:1', database: 'app', tls: [] },
    timeoutMs,
    signal: abort.signal,
    look: () => {
      const step = steps[Math.min(looks++, steps.length - 1)] ?? NOTHING;
      if (looks === abortAt) abort.abort();
      return step instanceof Error ? Promise.reject(step) : Promise.resolve(step);
    },
  });
  return { end, lines: written.trimEnd().split('\n'), looks };
}

test('exit codes', () => {
  expect(EXIT).toEqual({ reached: 0, timeout: 2, blocked: 3, failed: 4, interrupted: 130 });
});

test('polling stops when a poll reports the end, and prints the reason', async () => {
  const reached = await followed([NOTHING, NOTHING, { ...NOTHING, end: 'reached' }]);
  expect(reached).toMatchObject({ end: 'reached', looks: 3 });
  expect(reached.lines).toEqual(['done: the requested migrations are applied']);
  const failed = await followed([{ ...NOTHING, end: 'failed', text: 'MIGRATION_FAILED: no' }]);
  expect(failed.end).toBe('failed');
  expect(failed.lines.at(-1)).toBe('failed: MIGRATION_FAILED: no');
});

test('at a timeout, the exit code depends on what was waited for', async () => {
  expect((await followed([NOTHING], { timeoutMs: 20 })).end).toBe('timeout');
  const blocked = await followed([{ ...NOTHING, waits: [wait('older-code')] }], { timeoutMs: 20 });
  expect(blocked.end).toBe('blocked');
  expect(blocked.lines).toEqual([
    '2 is waiting: why',
    '  $ quorate migrate exclude 3 -s a:1 -d app',
    'timed out while a migration was still blocked',
  ]);
  expect(endAtTimeout({ ...NOTHING, waits: [wait('hold'), wait('repair')] })).toBe('failed');
  expect(endAtTimeout({ ...NOTHING, refusals: new Map([['2', 'waits for 3']]) })).toBe('blocked');
  expect(endAtTimeout({ ...NOTHING, refusals: new Map() })).toBe('timeout');
});

test('an interruption is not a timeout, and a database that does not answer is asked again', async () => {
  const lost = new QuorateError('NO_LEADER', 'no leader');
  const found = await followed([lost, lost, { ...NOTHING, end: 'reached' }]);
  expect(found).toMatchObject({ end: 'reached', looks: 3 });
  expect(found.lines[0]).toBe(
    'cannot read the migration status from the database: NO_LEADER: no leader',
  );
  expect((await followed([NOTHING], { timeoutMs: 60_000, abortAt: 2 })).end).toBe('interrupted');
  await expect(followed([new TypeError('a defect')])).rejects.toThrow('a defect');
});

test('an invalid database name stops the polling at once', async () => {
  const impossible = new QuorateError('DATABASE_NAME', '"customer-%" cannot be a name');
  await expect(followed([impossible], { timeoutMs: 1_000 })).rejects.toBe(impossible);
});
