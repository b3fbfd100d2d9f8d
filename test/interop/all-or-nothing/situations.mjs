// What can happen to a transaction of any ORM. Each situation returns what the application has seen.
import { deepEqual, equal, ok, rejects } from 'node:assert';
import { setTimeout as sleep } from 'node:timers/promises';
import { quorateErrorOf } from 'quorate';
import { transient } from './engines.mjs';

export const endOf = (call) =>
  call.then(
    () => 'succeeded',
    () => 'failed',
  );
export const fail = () => Promise.reject(new Error('out of stock'));

/** Runs a transaction whose first attempt fails after `work`. `meanwhile` runs before the second. */
export function twice({ retry, transaction }, work, meanwhile) {
  let runs = 0;
  // Another request is no part of the attempt, so it is started in the async context outside.
  const failed = Promise.withResolvers();
  const other = failed.promise.then(meanwhile);
  return retry(async () => {
    if (++runs > 1) {
      failed.resolve();
      await other;
    }
    await transaction(async (tx) => {
      await work(tx);
      if (runs === 1) throw transient();
    });
  });
}

/** Moves the start of `work` by some microtasks, and so to another point of a rollback that begins now. */
export async function afterTicks(ticks, work) {
  for (let tick = 0; tick < ticks; tick++) await undefined;
  await work();
}

export const TICKS = [0, 1, 2, 3, 4, 6, 8, 11, 15, 20, 30, 50];

async function takeAndReturn(add) {
  await add(1, -10);
  await add(1, 10);
}

/** Runs a transaction whose writes cancel each other out. `work` passes the task that it does not await to `forget`. */
async function expectAllOrNothing({ transaction, query }, work) {
  let forgotten;
  const forget = (task) => {
    forgotten = endOf(task);
  };
  await transaction(async (tx) => await work(tx, forget)).catch((error) =>
    equal(quorateErrorOf(error)?.code, 'TX_UNFINISHED', error),
  );
  await forgotten;
  deepEqual(await query('select balance from account where id = 1'), [{ balance: 100 }]);
}

export const COMPARED = {
  async 'a branch writes after the rollback'({ retry, transaction }) {
    const ended = Promise.withResolvers();
    let branch;
    await retry(() =>
      transaction(async ({ add }) => {
        await add(1, -10);
        if (branch !== undefined) return await add(2, 10);
        branch = ended.promise.then(async () => await add(2, 10));
        await Promise.all([branch, Promise.reject(transient())]);
      }),
    );
    ended.resolve();
    return await endOf(branch);
  },

  async 'a retry saves the same object'(orm) {
    const [mine, other] = [orm.build({ text: 'mine' }), orm.build({ text: 'other' })];
    await twice(
      orm,
      ({ save }) => save(mine),
      () => orm.transaction(({ save }) => save(other)),
    );
  },

  async 'ten requests save at once'({ retry, transaction, build }) {
    const notes = Array.from({ length: 10 }, (_, i) => build({ text: `note ${i}` }));
    await Promise.all(notes.map((note) => retry(() => transaction(({ save }) => save(note)))));
  },

  async 'the connection is lost'({ retry, transaction, disconnect }) {
    let runs = 0;
    await retry(() =>
      transaction(async ({ add }) => {
        await add(1, -10);
        if (++runs === 1) await disconnect();
        await add(2, 10);
      }),
    );
  },

  async 'a second transaction sees the time'({ retry, transaction, build, mode }) {
    await retry(async () => {
      await transaction(({ save }) => save(build({ text: 'sale' })));
      await transaction(async ({ now, save }) => {
        await now();
        await save(build({ text: 'audit' }));
        if (mode === 'concurrent') await sleep(1_050 - (Date.now() % 1_000));
      });
    });
  },

  async 'the commit fails'({ transaction, build, keptConnections }) {
    // More often than any ORM's pool has connections.
    for (let i = 0; i < 12; i++) {
      const orphan = transaction(async ({ add, save }) => {
        await add(1, -10);
        await save(build({ text: 'orphan', account: 9 }));
      });
      await rejects(orphan, /foreign ?key|Failed query: commit/i);
    }
    await transaction(({ save }) => save(build({ text: 'next' })));
    return keptConnections?.() ?? 0;
  },
};

/** These must leave the tables as they were. They do not run on PostgreSQL, where the result would depend on timing. */
export const WITHOUT_TRACE = {
  async 'branches write during the rollback'({ transaction, build }) {
    for (const ticks of TICKS) {
      let branches;
      const failing = transaction(({ add, remove, save }) => {
        const writes = [() => add(1, 1), () => remove(2), () => save(build({ text: 'late' }))];
        branches = writes.map((write) => afterTicks(ticks, write).then(writes[0]));
        return Promise.all([...branches, afterTicks(10, fail)]);
      });
      await rejects(failing, /out of stock/);
      await Promise.allSettled(branches);
    }
  },

  async 'the callback forgets to await two writes'(orm) {
    for (const ticks of TICKS) {
      await expectAllOrNothing(orm, ({ add }, forget) =>
        forget(afterTicks(ticks, () => takeAndReturn(add))),
      );
    }
  },

  async 'the callback returns between two writes'(orm) {
    for (const ticks of TICKS) {
      await expectAllOrNothing(orm, async ({ add }, forget) => {
        await add(1, -10);
        forget(afterTicks(ticks, () => add(1, 10)));
      });
    }
  },

  async 'a branch goes on after the connection is lost'({ transaction, disconnect }) {
    await rejects(
      transaction(async ({ add }) => {
        await add(1, -10);
        await disconnect();
        const persist = async () => {
          for (let i = 0; i < 3; i++) await endOf(add(2, 10));
        };
        await Promise.all(TICKS.map((ticks) => afterTicks(ticks, persist)));
        await fail();
      }),
    );
  },

  async 'a second transaction fails'({ retry, transaction, disconnect }) {
    const error = await retry(async () => {
      await transaction(({ add }) => add(1, 10));
      await transaction(async ({ add }) => {
        await disconnect();
        await add(2, 10);
        throw transient();
      });
    }).catch(quorateErrorOf);
    ok(error.outcome === 'unknown' && !error.retryable, error);
    await transaction(({ add }) => add(1, -10));
  },
};
