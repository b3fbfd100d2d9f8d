// What the error of an idle transaction says about a write that has waited for it, on simulated time.
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import type { Client, Database } from '../../src/client/index.ts';
import { LIMITS } from '../../src/common/base/index.ts';
import { Stack } from './stack.ts';

const INSIDE = "insert into log values ('inside')";
const OUTSIDE = "insert into log values ('private')";

describe.each([false, true])('in the process of the node: %s', (isInProcess) => {
  let stack: Stack;
  let client: Client;
  let db: Database;
  beforeEach(async () => {
    stack = await Stack.start(1, false);
    client = isInProcess ? stack.clients[0] : stack.connect();
    db = client.database('d');
    await stack.run(db.execute('create table log (name)'));
  });
  afterEach(() => stack.close());

  /** Returns the message with which a transaction fails that is idle during `meanwhile`. */
  async function messageAfter(meanwhile: () => Promise<unknown>): Promise<string> {
    const tx = await stack.run(db.transaction('write'));
    await stack.run(tx.execute(INSIDE));
    await stack.run(meanwhile());
    return await stack.run(tx.commit().then(() => 'committed', String));
  }

  test('names the write without its values, and says that it runs on its own', async () => {
    const message = await messageAfter(() => client.database('d').execute(OUTSIDE));
    expect(message).toContain(`"insert into log values ('')" outside the transaction`);
    expect(message).toContain('runs on its own');
    expect(await stack.run(db.query('select name from log'))).toEqual([{ name: 'private' }]);
  });

  test('names no write that has given up, or that is for another database', async () => {
    const message = await messageAfter(async () => {
      await client.database('other').execute('create table other (name)');
      const timeoutMs = LIMITS.transactionIdleMs / 10;
      await expect(db.execute('delete from log', [], { timeoutMs })).rejects.toThrow();
      await db.execute(OUTSIDE);
    });
    expect(message).toContain(`"insert into log values ('')"`);
  });

  test('names no write of a tenant', async () => {
    const tenant = client.database('d', {}, { tenant: 'shop', credential: 'shop' });
    const message = await messageAfter(() => tenant.execute(OUTSIDE));
    expect(message).toContain('it was idle');
    expect(message).not.toContain('insert');
  });
});
