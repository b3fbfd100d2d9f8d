// Situations that only Sequelize with CLS has, in the form of situations.mjs.
import { deepStrictEqual, rejects } from 'node:assert';
import { fail } from './situations.mjs';

export const COMPARED = {
  async 'the application writes after the end of a transaction'({ db, build, namespace }) {
    const write = (text, options) => build({ text }).save(options);
    const ended = Promise.withResolvers();
    const later = [];
    const writeLater = async (...args) => later.push(ended.promise.then(() => write(...args)));
    await db.transaction(() => writeLater('after a commit'));
    await rejects(db.transaction(() => writeLater('on purpose', { transaction: null }).then(fail)));
    await db.transaction(fail).catch(() => write('in the caller'));
    await rejects(
      db.transaction((tx) => tx.rollback().then(() => write('after its own rollback'))),
    );
    await namespace.runPromise(async () => {
      await namespace.set('transaction', await db.transaction()).rollback();
      await write('after an unmanaged rollback');
    });
    ended.resolve();
    await Promise.all(later);
  },
};

export const WITHOUT_TRACE = {
  async 'a branch is in a savepoint when the transaction fails'({ db, build }) {
    const entered = Promise.withResolvers();
    let branch;
    const failing = db.transaction((transaction) => {
      branch = db.transaction({ transaction }, async () => {
        entered.resolve();
        for (const text of 'abc') await build({ text }).save();
      });
      return Promise.all([branch, entered.promise.then(fail)]);
    });
    await rejects(failing, /out of stock/);
    await rejects(branch);
  },

  async 'a rollback clears only the ids that it has undone'({ db, build }) {
    const notes = [{}, {}, { id: 77 }].map((key) => build({ ...key, text: 'note' }));
    const ids = () => notes.map(({ id }) => id);
    const failing = db.transaction(async (transaction) => {
      await db.transaction({ transaction }, () => notes[0].save());
      await rejects(db.transaction({ transaction }, () => notes[1].save().then(fail)));
      await notes[2].save();
      deepStrictEqual(ids(), [1, null, 77]);
      await fail();
    });
    await rejects(failing, /out of stock/);
    deepStrictEqual(ids(), [null, null, 77]);
    await notes[0].update({ text: 'failed' });
  },
};
