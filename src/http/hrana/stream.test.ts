import { expect, test } from 'vitest';
import { StreamCapacity } from '../../common/rights/index.ts';
import type { HttpContext } from '../http-context.ts';
import { SqlStream } from './stream.ts';

const CALLER = { client: '127.0.0.1', tenant: '', database: 'app' };

function contextWith(database: () => object): HttpContext {
  const context: object = {
    streams: new StreamCapacity({ streamsPerConnection: 1, connections: 1 }),
    database,
  };
  return context as HttpContext;
}

test('a stream that is refused at the limit leaves no database object open', () => {
  let open = 0;
  const context = contextWith(() => {
    open++;
    return { close: async () => open-- };
  });
  const first = new SqlStream(context, CALLER, false);
  expect(() => new SqlStream(context, CALLER, false)).toThrow('too many streams');
  first.close();
  expect(open).toBe(0);
});

test('a stream whose database is refused does not count against the limit', () => {
  const context = contextWith(() => {
    throw new Error('the node is starting');
  });
  expect(() => new SqlStream(context, CALLER, false)).toThrow('the node is starting');
  expect(() => new SqlStream(context, CALLER, false)).toThrow('the node is starting');
});
