import { expect, test } from 'vitest';
import { RequestWindow, type SenderKind } from './request-window.ts';

/** A window of the usual size, and a function that sends or queues requests and returns how many it has sent. */
function newWindow() {
  const window = new RequestWindow();
  window.size = 256;
  let last = 0;
  const submit = (kind: SenderKind, tenant: string, count: number): number => {
    const send = () =>
      window.sent(++last, { until: 0, senderKind: kind, tenant, rows() {}, end() {} });
    const before = last;
    for (let done = 0; done < count; done++) {
      if (window.isFree(kind, tenant)) send();
      else window.wait({ sender: { kind }, tenant, send });
    }
    return last - before;
  };
  return { window, submit };
}

test('calls without a tenant may use all places but the reserved ones', () => {
  const { submit } = newWindow();
  expect([submit('writer', '', 300), submit('reader', '', 300), submit('free', '', 300)]).toEqual([
    192, 32, 32,
  ]);
});

test('a tenant leaves as many places as it takes, and is not limited once it has the write lock', () => {
  const { submit } = newWindow();
  expect([submit('writer', 'a', 300), submit('reader', 'a', 300), submit('free', 'a', 4)]).toEqual([
    96, 64, 4,
  ]);
  expect([submit('begun', 'b', 300), submit('writer', 'c', 1), submit('reader', '', 1)]).toEqual([
    30, 1, 1,
  ]);
});

test('a tenant that waits for its share is in the way of nobody else', () => {
  const { window, submit } = newWindow();
  submit('reader', 'b', 1);
  submit('reader', 'a', 300);
  const inTheWay = window.all().filter((pending) => window.blocksQueue(pending));
  expect(new Set(inTheWay.map(({ tenant }) => tenant))).toEqual(new Set(['a']));
  expect(window.next()).toBeUndefined();
  window.answered(2);
  expect(window.next()?.tenant).toBe('a');
});
