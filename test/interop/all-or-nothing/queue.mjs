// Jobs are added and completed in the transactions of an ORM, in both modes. Arguments: the ORM, and the address of a node.
import { deepStrictEqual, rejects } from 'node:assert';
import process from 'node:process';
import { connect } from 'quorate';
import { tables } from './engines.mjs';
import { ORMS } from './orms.mjs';

const [name, address] = process.argv.slice(2);
const REFUSED = { code: 'INVALID_ARGUMENT' };
const elsewhere = connect({ servers: [address], database: 'queue-elsewhere' }).queue('mail');

for (const mode of ['write', 'concurrent']) {
  const database = connect({ servers: [address], database: `queue-${name}-${mode}` });
  await database.executeMultiple(tables('integer primary key'));
  await database.execute('insert into account values (1, 0)');
  const { alone, transaction } = await ORMS[name]({ config: { database }, mode });
  const mail = database.queue('mail');
  const awkward = `it's ? $1 :name "\\ \u0000 😀`;

  const failing = transaction(async ({ tx, add }) => {
    await mail.add('rolled back', { tx });
    await add(1, 100);
    throw new Error('mine');
  });
  await rejects(failing, /mine/);
  const ended = await transaction(async ({ tx }) => {
    await mail.add(awkward, { tx });
    return { tx };
  });
  await rejects(mail.add('too late', ended));
  await rejects(mail.add('no transaction', { tx: alone.tx }), REFUSED);
  await rejects(
    transaction(({ tx }) => elsewhere.add('another database', { tx })),
    REFUSED,
  );

  const runs = [];
  await mail.runDue({ retryDelay: 0, onError: () => undefined }, async (job) => {
    runs.push([job.data, job.attempt]);
    await transaction(async ({ tx, add }) => {
      await add(1, 1);
      await job.complete({ tx });
      if (job.attempt === 1) throw new Error('before the commit');
    });
    throw new Error('after the commit');
  });
  deepStrictEqual(runs, [
    [awkward, 1],
    [awkward, 2],
  ]);
  deepStrictEqual((await database.first('select balance from account')).balance, 1);
  deepStrictEqual(await database.queues(), []);
}
deepStrictEqual(await elsewhere.clear(), 0);
process.exit();
