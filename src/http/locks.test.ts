import { afterAll, beforeAll, expect, test } from 'vitest';
import { TestPort } from '../../test/support/http/port.ts';

let port: TestPort;
beforeAll(async () => {
  port = await TestPort.open('127.0.0.1:0');
  await port.run('create table report (n)');
});
afterAll(() => port.close());

async function ask(method: string, path: string): Promise<{ status: number; json: unknown }> {
  const response = await fetch(`${port.url}/quorate/locks${path}`, { method });
  return { status: response.status, json: await response.json() };
}

test('a lock is taken, renewed, written under and released with its token', async () => {
  const lock = { name: 'stock report', holder: 'billing' };
  const { json: first } = await port.post('/quorate/locks', lock);
  expect(first).toEqual({ token: expect.any(Number) });
  expect(await ask('GET', '')).toMatchObject({
    json: { locks: [{ name: 'stock report', holder: 'billing', waiting: 0 }] },
  });
  const refused = await port.post('/app/quorate/locks', { name: 'stock report', timeoutMs: 200 });
  expect(refused).toMatchObject({
    status: 503,
    json: { code: 'TIMEOUT', message: expect.stringContaining('held by billing') },
  });
  const next = port.post('/quorate/locks', { name: 'stock report' });
  expect(await ask('PUT', `/${first.token}`)).toEqual({ status: 200, json: {} });
  const fence = (token: number): object => ({
    sql: 'insert into __quorate_fence values (?, ?)',
    args: [
      { type: 'text', value: 'stock report' },
      { type: 'integer', value: `${token}` },
    ],
  });
  expect(await port.run(fence(first.token))).toMatchObject([{ affected_row_count: 0 }]);
  expect(await ask('DELETE', `/${first.token}`)).toEqual({ status: 200, json: {} });
  const { token } = (await next).json;
  expect(token).toBeGreaterThan(first.token);
  expect(await port.run(fence(first.token))).toMatchObject([
    { message: expect.stringContaining('LOCK_LOST') },
  ]);
  for (const method of ['PUT', 'DELETE']) {
    const answer = await ask(method, `/${first.token}`);
    expect(answer).toMatchObject({ status: 409, json: { code: 'LOCK_LOST' } });
  }
  expect((await ask('DELETE', `/${token}`)).status).toBe(200);
  expect(await ask('GET', '')).toEqual({ status: 200, json: { locks: [] } });
});

test('a client that disconnects while it waits does not block others', async () => {
  const { json: first } = await port.post('/quorate/locks', { name: 'l' });
  const abort = new AbortController();
  const body = JSON.stringify({ name: 'l' });
  const gone = fetch(`${port.url}/quorate/locks`, { method: 'POST', body, signal: abort.signal });
  gone.catch(() => undefined);
  await expect.poll(() => ask('GET', '')).toMatchObject({ json: { locks: [{ waiting: 1 }] } });
  abort.abort();
  await expect.poll(() => ask('GET', '')).toMatchObject({ json: { locks: [{ waiting: 0 }] } });
  expect((await ask('DELETE', `/${first.token}`)).status).toBe(200);
});

test.each([
  ['no JSON', 'not valid JSON'],
  ['{}', '"name" must be a string'],
  ['{"name":"l","timeoutMs":"5s"}', '"timeoutMs" must be a number'],
  ['{"name":""}', '1 to 255 characters'],
])('%s is refused', async (body, message) => {
  const { status, json } = await port.post('/quorate/locks', body);
  expect([status, json.message]).toEqual([400, expect.stringContaining(message)]);
});

test('a token is refused where there has never been a lock', async () => {
  for (const method of ['PUT', 'DELETE']) {
    const response = await fetch(`${port.url}/other/quorate/locks/5`, { method });
    const answer = [response.status, await response.json()];
    expect(answer).toMatchObject([409, { code: 'LOCK_LOST' }]);
  }
});
