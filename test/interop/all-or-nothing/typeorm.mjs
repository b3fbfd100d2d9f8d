// Situations that only TypeORM has, in the form of situations.mjs.
import { deepStrictEqual, rejects } from 'node:assert';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterTicks, endOf, fail, TICKS, twice } from './situations.mjs';

const managed = ({ db, retry }) => ({ retry, transaction: (run) => db.transaction(run) });

export const COMPARED = {
  async 'a retry inserts in other ways'(orm) {
    const [inserted, unheard, nulled] = [{ text: 'a' }, { text: 'b' }, { id: null, text: 'c' }];
    const work = async (manager) => {
      await manager.insert('note', inserted);
      await manager.save('note', unheard, { listeners: false });
      await manager.getRepository('note').save([nulled]);
    };
    const others = ['x', 'y', 'z'].map((text) => ({ text }));
    await twice(managed(orm), work, () => orm.db.manager.save('note', others));
  },

  async 'a savepoint is rolled back'({ db }) {
    const [before, inside] = [{ text: 'before' }, { text: 'inside' }];
    await db.transaction(async (manager) => {
      await manager.transaction((inner) => inner.save('note', before));
      await rejects(manager.transaction((inner) => inner.save('note', inside).then(fail)));
      await manager.save('note', { text: 'after' });
      await manager.save('note', [before, inside]);
    });
  },

  async 'a subscriber writes after the rollback'({ db }) {
    db.subscribers.push({
      afterTransactionRollback: ({ manager }) => manager.save('note', { text: 'logged' }),
    });
    await rejects(db.transaction(fail), /out of stock/);
    db.subscribers.pop();
  },

  async "a subscriber writes through the event's manager, and another does not wait"({ db }) {
    const unawaited = [];
    db.subscribers.push({
      listenTo: () => 'account',
      afterInsert: ({ manager }) => manager.save('note', { text: 'audit' }),
      afterUpdate: () => void unawaited.push(db.manager.save('note', { text: 'later' })),
    });
    await db.manager.save(
      'account',
      [3, 4].map((id) => ({ id, balance: 0 })),
    );
    await db.manager.save('account', { id: 1, balance: 1 });
    await Promise.all(unawaited);
    db.subscribers.pop();
  },

  async 'a subscriber refuses a save, at once or later'({ db }) {
    const refuse = () => {
      throw new Error('out of stock');
    };
    for (const afterInsert of [refuse, () => sleep(1).then(refuse)]) {
      db.subscribers.push({ afterInsert });
      await rejects(db.manager.save('note', [{ text: 'a' }, { text: 'b' }]), /out of stock/);
      db.subscribers.pop();
    }
  },

  async 'objects get the ids and defaults of their own rows'({ db, url }) {
    const columns = "email text unique, plan text default 'free'";
    await db.query(
      `create table member (id ${url ? 'serial' : 'integer'} primary key, ${columns})`,
    );
    const uuid = url ? 'uuid default gen_random_uuid()' : 'text';
    await db.query(`create table ticket (id ${uuid} primary key, ${columns})`);
    const members = db.getRepository('member');
    const tickets = db.getRepository('ticket');
    await members.insert([{ email: 'old', plan: 'gold' }]);
    const upserted = [{ email: 'new' }, { email: 'old' }, { email: 'last' }];
    const { identifiers, generatedMaps } = await members.upsert(upserted, ['email']);
    const inserted = [...'abcdefgh'].map((email) => ({ email }));
    await tickets.insert(inserted);
    const added = { email: 'i' };
    await tickets.upsert([{ email: 'a' }, added], ['email']);
    const owners = (repository, objects) =>
      Promise.all(objects.map(async ({ id }) => (await repository.findOneBy({ id }))?.email));
    return [
      upserted.map(({ plan }) => plan),
      ...(await Promise.all(
        [upserted, identifiers, generatedMaps].map((each) => owners(members, each)),
      )),
      await owners(tickets, [...inserted, added]),
    ];
  },

  async 'a subscriber fails after the commit'({ db }) {
    const note = { text: 'committed' };
    db.subscribers.push({ afterTransactionCommit: fail });
    await rejects(db.transaction((manager) => manager.save('note', note)));
    db.subscribers.pop();
    await db.manager.save('note', note);
  },

  async 'lazy relations are loaded during and after the rollback'({ db }) {
    await db.manager.save(
      'note',
      [1, 2].map((account) => ({ text: 'order', account })),
    );
    let notes;
    const failing = db.transaction(async (manager) => {
      notes = await manager.find('lazyNote', { order: { id: 'ASC' } });
      await Promise.all([notes[0].owner, fail()]);
    });
    await rejects(failing, /out of stock/);
    return [await notes[0].owner, await notes[1].owner];
  },

  async 'a branch writes after its runner has rolled back'({ db }) {
    const runner = db.createQueryRunner();
    await runner.startTransaction();
    await runner.manager.insert('note', { text: 'early' });
    await runner.rollbackTransaction();
    const beforeRelease = await endOf(runner.manager.insert('note', { text: 'not yet released' }));
    await runner.release();
    return [beforeRelease, await endOf(runner.manager.insert('note', { text: 'released' }))];
  },

  async 'the manager of a committed transaction is used'({ db }) {
    const manager = await db.transaction(async (inner) => inner);
    return await endOf(manager.save('note', { text: 'late' }));
  },

  async 'a request saves while the transaction of another fails'({ db }) {
    const written = Promise.withResolvers();
    const failing = db.transaction(async (manager) => {
      await manager.save('note', { text: 'failed' });
      written.resolve();
      await saving;
    });
    const seen = written.promise.then(() => db.manager.count('note'));
    const saved = seen.then(() => db.manager.save('note', { text: 'saved' }));
    const saving = seen.then(() => sleep(50)).then(fail);
    await Promise.all([rejects(failing, /out of stock/), saved]);
    return await seen;
  },

  async 'a raw INSERT returns rows'({ db }) {
    const insert = 'INSERT INTO account VALUES (3, 7)';
    const claim = () => db.query(`${insert} ON CONFLICT DO NOTHING RETURNING id, balance`);
    return [
      await claim(),
      await claim(),
      await db.query(`${insert.replace('3', '4')} RETURNING id`),
    ];
  },

  async 'the application uses its runner again'({ db }) {
    const runner = db.createQueryRunner();
    const { manager } = runner;
    const [kept, undone] = [{ text: 'kept' }, { text: 'undone' }];
    await manager.save('note', kept);
    await rejects(manager.transaction(fail));
    await runner.startTransaction();
    await manager.save('note', undone);
    await runner.rollbackTransaction();
    await manager.insert('note', { text: 'other' });
    await manager.save('note', [kept, undone]);
    await runner.release();
  },
};

export const WITHOUT_TRACE = {
  async 'a rollback restores the keys of objects'({ db }) {
    const line = { position: 1, text: 'lamp' };
    const notes = [
      { text: 'order', lines: [line] },
      { id: 77, text: 'chosen' },
    ];
    const removed = { id: 2 };
    const keys = () => [notes[0].id, line.note, line.position, notes[1].id, removed.id];
    const failing = db.transaction(async (manager) => {
      await manager.save('note', notes);
      await manager.remove('account', removed);
      deepStrictEqual(keys(), [1, 1, 1, 77, undefined]);
      await fail();
    });
    await rejects(failing, /out of stock/);
    deepStrictEqual(keys(), [undefined, undefined, 1, 77, 2]);
  },

  async 'a branch is in a savepoint when the transaction fails'({ db }) {
    const entered = Promise.withResolvers();
    let branch;
    const failing = db.transaction((manager) => {
      branch = manager.transaction(async (inner) => {
        entered.resolve();
        for (const text of 'abc') await inner.save('note', { text });
      });
      return Promise.all([branch, entered.promise.then(fail)]);
    });
    await rejects(failing, /out of stock/);
    await rejects(branch);
  },

  async "branches write during the rollback of the application's runner"({ db }) {
    for (const ticks of TICKS) {
      const runner = db.createQueryRunner();
      const note = { text: 'late' };
      await runner.startTransaction();
      await runner.manager.increment('account', { id: 1 }, 'balance', 1);
      const branches = [
        () => runner.manager.upsert('account', { id: 3, balance: 0 }, ['id']),
        () => runner.manager.save('note', note),
      ].map((write) => endOf(write().then(write)));
      await afterTicks(ticks, () => runner.rollbackTransaction());
      await runner.release();
      await Promise.all(branches);
      deepStrictEqual(note.id, undefined);
    }
  },
};
