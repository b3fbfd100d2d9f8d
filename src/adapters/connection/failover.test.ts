import { inspect } from 'node:util';
import { expect, test } from 'vitest';
import { QuorateError } from '../../common/base/index.ts';
import { withoutEffect } from './failover.ts';

test.each(['OUTCOME_UNKNOWN', 'TIMEOUT'] as const)(
  'once a write is known to be rolled back, a log with all causes of its %s raises no doubt',
  (code) => {
    const cause = new Error('read ECONNRESET');
    const text = 'the write may or may not have been committed';
    const logged = inspect(
      withoutEffect(new QuorateError(code, text, { outcome: 'unknown', cause })),
    );
    expect(logged).toContain('were rolled back');
    expect(logged).toContain(cause.message);
    expect(logged).not.toContain(text);
  },
);
