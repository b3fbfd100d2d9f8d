import { expect, test } from 'vitest';
import { connectionLimitsWithin } from './open-files.ts';

test.each([
  [Number.POSITIVE_INFINITY, 2_048, 256],
  [4_096, 2_048, 256],
  [1_024, 640, 256],
  [300, 114, 58],
  [100, 2, 1],
])(
  'if %d files may be open, clients get %d connections and others %d',
  (files, connections, guestsMax) => {
    expect(connectionLimitsWithin(files, 2_048)).toEqual({ connections, guestsMax });
  },
);

test('a low limit on client connections does not lower the limit on other connections', () => {
  expect(connectionLimitsWithin(4_096, 4)).toEqual({ connections: 4, guestsMax: 256 });
});
