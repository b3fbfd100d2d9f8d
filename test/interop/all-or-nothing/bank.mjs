// A bank whose requests overlap, fail and meet failovers. It runs through one ORM on PostgreSQL, and then on the cluster
// of QUORATE_SERVERS, and writes to bank.json what each has acknowledged and stored.
// Arguments: the ORM, the URL of a PostgreSQL server, a name for the databases, and the requests as JSON.
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import process from 'node:process';
import { openDatabase, retryTransaction } from 'quorate';
import { postgres, tables } from './engines.mjs';
import { ORMS } from './orms.mjs';
import { fail } from './situations.mjs';

const CLIENTS = 5;
const [name, server, databaseName, json] = process.argv.slice(2);

/** Moves money, and saves a note as its receipt. All requests lock the accounts in one order, as PostgreSQL needs. */
function transfer(orm, { text, amount, end, isRetried }, meanwhile) {
  const receipt = orm.build({ text, account: end === 'failed commit' ? 9 : 1 });
  const run = () =>
    orm.transaction(async ({ add, save }) => {
      await add(1, -amount);
      await save(receipt);
      await meanwhile?.();
      await add(2, amount);
      if (end === 'rollback') await fail();
    });
  return isRetried ? orm.retry(run) : run();
}

/** Sends the requests from several clients. Returns those that have failed, each with its `error`. */
async function serve(orm, requests) {
  const waiting = [...requests];
  const failed = [];
  let failover;
  const failOver = () => (failover = Promise.resolve(failover).then(orm.failOver));
  const client = async () => {
    for (let request = waiting.shift(); request !== undefined; request = waiting.shift()) {
      let own;
      const meanwhile = () => {
        if (request.failover !== undefined) own ??= failOver();
        // Otherwise the failover meets whatever is running by then, such as a commit.
        return request.failover === 'inside' ? own : undefined;
      };
      await transfer(orm, request, meanwhile).catch((error) =>
        failed.push({ ...request, error: String(error) }),
      );
      // An election on a busy machine may have ended the request before it came that far.
      await meanwhile();
    }
  };
  await Promise.all(Array.from({ length: CLIENTS }, client));
  await failover;
  return failed;
}

async function storedIn({ query }) {
  const column = async (sql) => (await query(sql)).flatMap(Object.values);
  return {
    receipts: (await column('select text from note')).sort(),
    balances: await column('select balance from account order by id'),
  };
}

async function runOn(engine) {
  const orm = { ...engine, build: (body) => body, ...(await ORMS[name](engine)) };
  await orm.query('insert into account values (1, 0), (2, 0)');
  const failed = await serve(orm, JSON.parse(json));
  const stored = await storedIn(orm);
  // Users whom a failover has turned away look for their receipt, and try again.
  const again = failed.filter(
    ({ text, end }) => end === 'commit' && !stored.receipts.includes(text),
  );
  for (const request of again) await transfer(orm, { ...request, isRetried: true });
  return { failed, stored, final: await storedIn(orm) };
}

async function onPostgres() {
  const engine = await postgres(server, databaseName);
  return { ...engine, failOver: engine.disconnect, retry: (run) => run() };
}

async function onQuorate() {
  const database = await openDatabase({ name: databaseName });
  await database.executeMultiple(tables('integer primary key'));
  return {
    config: { database },
    query: async (sql) => (await database.execute(sql, [], { rows: 'plain' })).rows,
    async failOver() {
      const done = once(process, 'SIGUSR2');
      console.log('kill the leader');
      await done;
    },
    retry: retryTransaction,
  };
}

// A signal handler does not keep a process alive, and nor do the idle connections of every ORM.
setInterval(() => undefined, 1_000);
const report = {
  postgres: await runOn(await onPostgres()),
  quorate: await runOn(await onQuorate()),
};
writeFileSync('bank.json', JSON.stringify(report));
process.exit();
