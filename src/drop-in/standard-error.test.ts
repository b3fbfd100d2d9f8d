import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { expect, test, vi } from 'vitest';
import { log, report } from './standard-error.ts';

test('if standard error is full, only a node learns of it, which counts the line as dropped', () => {
  const full = vi.spyOn(fs, 'writeSync').mockImplementation(() => {
    throw new Error('ENOSPC');
  });
  syncBuiltinESMExports();
  try {
    expect(() => report('warn', 'm')).not.toThrow();
    expect(() => log({ level: 'warn', message: 'm', time: 0, fields: {} })).toThrow('ENOSPC');
  } finally {
    full.mockRestore();
    syncBuiltinESMExports();
  }
});
