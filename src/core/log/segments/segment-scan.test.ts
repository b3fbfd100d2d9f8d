import { describe, expect, test } from 'vitest';
import { type Entry, term, utf8 } from '../../../common/base/index.ts';
import { encodeBatch, groupMark } from './batch.ts';
import { SEGMENT_HEADER, scanClosedSegment, scanOpenSegment } from './segment-scan.ts';

const location = { directory: '/data', file: 'a segment' };
const GROUPS = 4;

function entry(text: string): Entry {
  return { term: term(1), type: 'command', data: utf8(text.padEnd(64, '.')) };
}

/** A segment of write groups of equal length, and their offsets. */
function segment(marked: boolean): { bytes: Uint8Array; offsets: number[] } {
  const parts: Uint8Array[] = [SEGMENT_HEADER];
  const offsets: number[] = [];
  let offset = SEGMENT_HEADER.length;
  for (let i = 1; i <= GROUPS; i++) {
    offsets.push(offset);
    for (const mark of [marked ? groupMark(offset) : 0, 0]) {
      const batch = Buffer.concat(encodeBatch([entry(`entry ${i} ${mark === 0}`)], mark));
      parts.push(batch);
      offset += batch.length;
    }
  }
  return { bytes: Buffer.concat(parts), offsets };
}

const open = (bytes: Uint8Array) =>
  scanOpenSegment(Buffer.concat([bytes, Buffer.alloc(4096)]), 1, location);
const closed = (bytes: Uint8Array) => scanClosedSegment(bytes, 1, 2 * GROUPS, location);

describe('a write that the disk stored at the wrong offset', () => {
  test.each([0, 1, 2])('is damage if the last group overwrites group %i', (victim) => {
    const { bytes, offsets } = segment(true);
    expect(open(bytes).entries).toHaveLength(2 * GROUPS);
    expect(closed(bytes).entries).toHaveLength(2 * GROUPS);
    bytes.copyWithin(offsets[victim], offsets[GROUPS - 1]);
    expect(() => closed(bytes)).toThrow(/at the wrong offset/);
    expect(() => open(bytes)).toThrow(/at the wrong offset/);
    // The disk never wrote this group.
    bytes.fill(0, offsets[GROUPS - 1]);
    expect(() => open(bytes)).toThrow(/at the wrong offset/);
  });

  test('is not suspected in segments of C nodes, whose marks are zero or garbage', () => {
    const { bytes } = segment(false);
    expect(open(bytes).entries).toHaveLength(2 * GROUPS);
    const garbage = Buffer.concat([
      SEGMENT_HEADER,
      ...encodeBatch([entry('x')], 77),
      ...encodeBatch([entry('y')], 78),
    ]);
    expect(open(garbage).entries).toHaveLength(2);
  });
});
