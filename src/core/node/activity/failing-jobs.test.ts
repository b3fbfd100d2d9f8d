import { expect, test } from 'vitest';
import type { JobReport } from '../../../common/wire/index.ts';
import { FailingJobs } from './failing-jobs.ts';

const REPORT: JobReport = { index: 5, failures: 1, database: 'app', name: 'j', instance: 'a' };

test('a late report of a failure does not undo that of the success after it', () => {
  const jobs = new FailingJobs({ now: () => 0 }, () => true);
  jobs.note(REPORT);
  jobs.note({ ...REPORT, index: 9, failures: 0 });
  jobs.note({ ...REPORT, index: 7 });
  expect(jobs.list()).toBeUndefined();
  jobs.note({ ...REPORT, index: 12 });
  expect(jobs.list()).toEqual([{ database: 'app', name: 'j', failures: 1, instance: 'a' }]);
});

test('the list is bounded, one database cannot fill it, and a deleted one leaves it', () => {
  const deleted = new Set<string>();
  const jobs = new FailingJobs({ now: () => 0 }, (name) => !deleted.has(name));
  for (let i = 0; i < 200; i++) jobs.note({ ...REPORT, name: `job ${i}` });
  expect(jobs.list()).toHaveLength(10);
  for (let i = 0; i < 10_000; i++) jobs.note({ ...REPORT, database: `tenant-${i}` });
  expect(jobs.list()).toHaveLength(100);
  deleted.add('app');
  expect(jobs.list()).toHaveLength(90);
});
