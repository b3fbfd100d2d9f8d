import { expect, test } from 'vitest';
import { LIMITS, SharedLimit } from '../../common/base/index.ts';
import { systemClock } from '../../common/platform/index.ts';
import { MemoryReservation } from '../../common/rights/index.ts';
import type { PastMeasurements } from '../../dashboard/public.ts';
import { Access } from '../access.ts';
import type { Exchange } from '../exchange.ts';
import type { HttpContext } from '../http-context.ts';
import { dashboardService } from './dashboard-service.ts';

test('answers that wait for slow clients use no more memory than the port may have', async () => {
  const access = new Access(undefined, () => expect.unreachable(), []);
  const context: Partial<HttpContext> = { access, clock: systemClock, limits: LIMITS };
  const past: object = ['x'.repeat(600)];
  const service = dashboardService(context as HttpContext, past as PastMeasurements[]);
  const memory = new SharedLimit<string>(1_000, {});
  const sent: number[] = [];
  const ask = async (): Promise<Exchange> => {
    const exchange: object = {
      request: { headers: { host: '127.0.0.1', 'content-type': 'application/json' }, socket: {} },
      share: new MemoryReservation(memory),
      body: async () => '{}',
      whileWaiting: (run: (signal: AbortSignal) => Promise<object>) => run(AbortSignal.abort()),
      answer: (status: number) => sent.push(status),
    };
    await service('POST', '/dashboard/api/past')?.answer(exchange as Exchange);
    return exchange as Exchange;
  };
  const first = await ask();
  await expect(ask()).rejects.toThrow('too many HTTP requests and responses');
  first.share.release();
  await ask();
  expect(sent).toEqual([200, 200]);
});
