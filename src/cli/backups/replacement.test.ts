import { expect, test } from 'vitest';
import type { BackupReport } from '../../common/base/index.ts';
import { obstacleToUndo } from './replacement.ts';

const IDLE: BackupReport = { last: 'b', problem: '', keepsLog: true };
const ARCHIVING: BackupReport = { ...IDLE, loggedTo: 1 };

test.each<[BackupReport[], string | undefined]>([
  [[IDLE, ARCHIVING], undefined],
  [[{ ...IDLE, keepsLog: false }, ARCHIVING], undefined],
  [[], 'the cluster takes no scheduled backups'],
  [[{ ...IDLE, keepsLog: false }], 'it is off (--backup-log off)'],
  [[{ ...ARCHIVING, problem: 'the disk is full' }], 'backups are failing (the disk is full)'],
  [[{ ...IDLE, last: '' }], 'the first backup is not finished'],
  [[IDLE, IDLE], 'no member is archiving it at the moment'],
])('an undo is promised only while the log is being archived (%#)', (reports, obstacle) => {
  expect(
    obstacleToUndo({ reports, newest: reports[0]?.last ?? '', name: 'a', isComparing: false }),
  ).toBe(obstacle);
});
