import { expect, test } from 'vitest';
import { SessionHarness, settle } from '../../../test/support/session-harness.ts';
import { HELLO } from '../../common/wire/index.ts';

/* Both protocols on one connection: a Dump is sent in parts, and no other answer may come between them. */

test('Dump is refused once the extension is used, because its data could come between the parts', async () => {
  const at = SessionHarness.extension();
  at.node.images.set('a', new Uint8Array(8192));
  at.send({ type: 'dump', name: 'a' });
  await settle();
  expect(at.plain()).toMatchObject([{ type: 'failure', code: 1 }]);
});

test('a message of the extension during a Dump ends the connection', async () => {
  const at = SessionHarness.open({}, '');
  at.node.images.set('a', new Uint8Array(8192));
  at.buffered = 10 * 1024 * 1024;
  at.send({ type: 'dump', name: 'a' });
  at.drain();
  at.ask(HELLO);
  expect(at.ended).toMatch(/during a Dump/);
});

test('after a Dump the extension may be used', async () => {
  const at = SessionHarness.open({}, '');
  at.node.images.set('a', new Uint8Array(8192));
  at.send({ type: 'dump', name: 'a' });
  await settle();
  at.ask(HELLO);
  expect(at.take().map(({ type }) => type)).toEqual([9, 32, 40]);
});
