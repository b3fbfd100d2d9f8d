// Situations that only MikroORM has, in the form of situations.mjs.
import { deepStrictEqual, rejects } from 'node:assert';
import { transient } from './engines.mjs';
import { twice } from './situations.mjs';

/** Returns a fork whose first commit fails, as in a failover. It shares its subscribers with no other situation. */
function failingOnce(em) {
  const fork = em.fork({ freshEventManager: true });
  let commits = 0;
  fork.getEventManager().registerSubscriber({
    beforeTransactionCommit() {
      if (++commits === 1) throw transient();
    },
  });
  return fork;
}

export const COMPARED = {
  async 'a retry loads its entities in a new fork'({ em, Note, retry }) {
    const id = await em.fork().insert(Note, { text: 'old' });
    for (const flush of [(fork) => fork.flush(), (fork) => fork.transactional(() => undefined)]) {
      const request = failingOnce(em);
      await retry(async () => {
        const fork = request.fork();
        (await fork.findOneOrFail(Note, id)).text += ' and new';
        fork.create(Note, { text: 'added' });
        await flush(fork);
      });
    }
  },

  async 'a retry only reads an older entity'({ em, Note, retry }) {
    const request = em.fork();
    const older = await request.findOneOrFail(Note, await request.insert(Note, { text: 'old' }));
    const transaction = (run) => request.transactional(run);
    await twice({ retry, transaction }, (tx) =>
      tx.persist(tx.create(Note, { text: `after ${older.text}` })).flush(),
    );
  },

  async "the application's own retry flushes an entity again"({ em, Account }) {
    const request = failingOnce(em);
    (await request.findOneOrFail(Account, 1)).balance = 0;
    await rejects(request.flush());
    await request.flush();
  },

  async 'upserts update, skip and insert rows'({ em, Account }) {
    const rows = () => [3, 1].map((id) => ({ id, balance: id }));
    const accounts = [
      ...(await em.fork().upsertMany(Account, rows(), { onConflictAction: 'ignore' })),
      ...(await em.fork().upsertMany(Account, rows())),
      await em.fork().upsert(Account, { id: 2, balance: 2 }),
    ];
    return accounts.map(({ id, balance }) => [id, balance]);
  },
};

/** On PostgreSQL, each of these retries reports success and stores nothing. */
export const WITHOUT_TRACE = {
  async 'a retry would use what the first attempt has flushed'({ em, Account, Note, retry }) {
    const changes = [
      (_, account) => Object.assign(account, { balance: 0 }),
      (fork, account) => fork.remove(account),
      (fork) => fork.create(Note, { text: 'added' }),
    ];
    for (const change of changes) {
      const request = failingOnce(em);
      change(request, await request.findOneOrFail(Account, 1));
      await rejects(
        retry(() => request.flush()),
        /em\.fork\(\)/,
      );
    }
    const request = failingOnce(em);
    const account = await request.findOneOrFail(Account, 1);
    await rejects(
      retry(() => request.transactional(() => changes[0](request, account))),
      /em\.fork\(\)/,
    );
  },

  async 'a new fork would save the object of the first attempt'({ em, Note, retry }) {
    const request = failingOnce(em);
    const note = em.fork().create(Note, { text: 'added' }, { persist: false });
    await rejects(
      retry(() => request.fork().persist(note).flush()),
      /em\.fork\(\)/,
    );
    deepStrictEqual(await em.fork().count(Note), 0);
  },
};
