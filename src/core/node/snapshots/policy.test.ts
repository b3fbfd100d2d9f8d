import { describe, expect, it } from 'vitest';
import { MIB, storageFacts } from '../../../../test/support/node/storage-facts.ts';
import { hasShrunk, isCheckpointDue, isSnapshotDue } from './policy.ts';

describe('a checkpoint', () => {
  it.each([
    ['16 MiB of whole pages', 16, 16, 16, true],
    ['deltas that would replay as long, all on one page', 0.3, 20, 0.004, true],
    ['deltas that replay quickly', 0.1, 8, 0.004, false],
    ['deltas on so many pages that it does not pay yet', 2, 120, 30, false],
    ['deltas that have changed these pages often', 6, 400, 30, true],
  ])('after %s', (_, log, changed, dirty, isDue) => {
    const backlog = { logBytes: log * MIB, changedBytes: changed * MIB, dirtyBytes: dirty * MIB };
    expect(isCheckpointDue(storageFacts(100, 40, backlog), false)).toBe(isDue);
  });

  it('bounds the replay, whatever it costs (N9)', () => {
    const backlog = { logBytes: MIB, changedBytes: 900 * MIB, dirtyBytes: 500 * MIB };
    expect(isCheckpointDue(storageFacts(4000, 1000, backlog), false)).toBe(true);
  });

  it('frees memory, however short the log is (N9)', () => {
    const facts = storageFacts(100, 40, { changedBytes: 6 * MIB, dirtyBytes: 6 * MIB });
    expect(isCheckpointDue(facts, false)).toBe(false);
    expect(isCheckpointDue({ ...facts, dirtyBytesMax: 5 * MIB }, false)).toBe(true);
  });
});

describe('a snapshot', () => {
  it.each([
    ['66,000 small updates of large data', 500, 5, 66_000, 260, false],
    ['a log as large as the data', 500, 5, 125_000, 500, true],
    ['so many deltas that small data is quicker to send', 1, 1, 300_000, 20, true],
    ['the same deltas on larger data', 500, 200, 300_000, 20, false],
    ['more entries than a start should keep in memory', 50_000, 9_000, 2 ** 21, 200, true],
    ['a log that fills the working space of incompressible data', 500, 500, 200, 220, true],
    ['the same log on much more incompressible data', 10_000, 10_000, 200, 220, false],
  ])('after %s', (_, data, snapshot, entries, log, isDue) => {
    const facts = storageFacts(data, snapshot, { entries, logBytes: log * MIB });
    expect(isSnapshotDue(facts)).toBe(isDue);
  });

  it('comes while it still fits on the disk', () => {
    const facts = storageFacts(100, 100, { logBytes: 65 * MIB });
    expect(isSnapshotDue(facts)).toBe(false);
    expect(isSnapshotDue({ ...facts, capacityBytes: 400 * MIB })).toBe(true);
  });

  it('waits for a follower that receives the last one, if the disk allows it', () => {
    const facts = storageFacts(500, 500, { logBytes: 220 * MIB });
    expect(isSnapshotDue(facts, true)).toBe(false);
    expect(isSnapshotDue({ ...facts, capacityBytes: 1800 * MIB }, true)).toBe(true);
  });

  it('does not rewrite large data after a small deletion', () => {
    const facts = storageFacts(10_000, 4_000);
    expect(hasShrunk({ ...facts, peakDataBytes: 10_100 * MIB })).toBe(false);
    expect(hasShrunk({ ...facts, peakDataBytes: 12_000 * MIB })).toBe(true);
  });
});
