import { constants } from 'node:os';
import process from 'node:process';
import { expect, test } from 'vitest';
import { withAdvice } from './caught.ts';
import { codeOf, isDiskFull, isShortage } from './system-errors.ts';

const systemError = (code: string, errno?: number): Error =>
  Object.assign(new Error(code), { code, errno });

test.runIf(process.platform !== 'win32')(
  'a quota is known by its number, in both of the ways that Node reports it',
  () => {
    const errno = -constants.errno.EDQUOT;
    for (const code of ['UNKNOWN', `Unknown system error ${errno}`]) {
      expect(codeOf(systemError(code, errno))).toBe('EDQUOT');
      expect(isDiskFull(systemError(code, errno))).toBe(true);
    }
  },
);

test('an error that the table does not name is neither a shortage nor a full disk', () => {
  for (const error of [
    systemError('EIO'),
    systemError('UNKNOWN', -117),
    new Error('x'),
    'EMFILE',
  ]) {
    expect([isShortage(error), isDiskFull(error)]).toEqual([false, false]);
    expect(withAdvice(error, 'Replace it')).toMatch(/\. Replace it$/);
  }
});
