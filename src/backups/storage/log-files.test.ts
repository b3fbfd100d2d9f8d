import { expect, test } from 'vitest';
import {
  chainFrom,
  isLogFile,
  type LogFile,
  logFileName,
  logOf,
  parseLogFileName,
  steadyTimes,
} from './log-files.ts';
import { backupName, type Manifest } from './manifest.ts';

const file = (first: number, last: number, time = last): LogFile => {
  return { folder: '', name: logFileName({ first, last, time }), first, last, time };
};

test('the name of a log file has its range of entries and their commit time', () => {
  const time = Date.UTC(2026, 11, 20, 14, 5, 12, 250);
  const name = logFileName({ first: 1735, last: 1800, time });
  expect(name).toBe('log-1735-1800-2026-12-20T140512.250Z.gz');
  expect(parseLogFileName('here', name)).toEqual({
    folder: 'here',
    name,
    first: 1735,
    last: 1800,
    time,
  });
  expect(isLogFile(`${name}.0123abcd.partial`)).toBe(true);
  for (const other of ['log.gz', 'log-1-2.gz', 'log-1-2-2026-13-40T250000.000Z.gz', `my-${name}`]) {
    expect(isLogFile(other)).toBe(false);
  }
});

test('of overlapping files the longest are used, up to the first gap', () => {
  const files = [file(8, 9), file(5, 6), file(5, 7), file(6, 9), file(10, 12), file(14, 20)];
  expect(chainFrom(files, 5)).toEqual([file(5, 7), file(6, 9), file(10, 12)]);
  expect(chainFrom(files, 6)).toEqual([file(6, 9), file(10, 12)]);
  expect(chainFrom(files, 13)).toEqual([]);
  expect(chainFrom(files, 3)).toEqual([]);
  expect(chainFrom([file(1, 100), file(50, 60), file(101, 102)], 1)).toHaveLength(2);
});

test("a backup's log goes on in an earlier folder, even if that was written with a slow clock", () => {
  const time = Date.UTC(2026, 11, 20);
  const folder = (index: number, log: LogFile) => ({
    name: backupName({ time: time + index * 1_000, index, cluster: '0123456789' }),
    files: new Map([[log.name, 0]]),
  });
  const folders = [folder(10, file(11, 30, time - 3_600_000)), folder(20, file(21, 25, time))];
  const { chain, hasGap } = logOf(folders, { time, index: 20, logAfter: 20 } as Manifest);
  expect(chain.map(({ last }) => last)).toEqual([25, 30]);
  expect(hasGap).toBe(false);
});

test('times of a clock that was ahead or behind for a while are recognised', () => {
  const right = (times: readonly number[]) => times.filter((_, i) => steadyTimes(times)[i]);
  expect(right([])).toEqual([]);
  expect(right([1, 2, 2, 3])).toEqual([1, 2, 2, 3]);
  expect(right([1, 2, 90, 91, 3, 4, 5])).toEqual([1, 2, 3, 4, 5]);
  expect(right([50, 51, 52, 1, 2, 53])).toEqual([50, 51, 52, 53]);
});
