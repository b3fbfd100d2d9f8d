// BEGIN CONCURRENT with libSQL's clients. Arguments: the HTTP address of a node, and `http` or `ws`.
import { deepStrictEqual, rejects } from 'node:assert';
import process from 'node:process';
import { createClient } from '@libsql/client/web';
import { openHttp, openWs } from '@libsql/hrana-client';

const [address, scheme] = process.argv.slice(2);
const url = `${scheme}://${address}/hrana-${scheme}/`;
const client = createClient({ url });
const hrana = scheme === 'ws' ? openWs(url) : openHttp(url);
const streams = Array.from({ length: 4 }, () => hrana.openStream());
const [first, second] = streams;

await client.executeMultiple(`create table item (id text primary key);
  create table line (id integer primary key); create table counter (n); insert into counter values (0)`);
await client.executeMultiple('begin concurrent; update counter set n = n + 1; commit');

// If one of them had the write lock, the next could not go on.
for (const [at, stream] of streams.entries()) {
  await stream.run('begin concurrent');
  const inserted = await stream.run(['insert into item values (?)', [`key ${at}`]]);
  deepStrictEqual([inserted.affectedRowCount, inserted.lastInsertRowid], [1, undefined]);
  await stream.run('update counter set n = n + 1');
  deepStrictEqual(
    (await stream.queryValue(['select id from item where id = ?', [`key ${at}`]])).value,
    `key ${at}`,
  );
}
for (const stream of streams.toReversed()) await stream.run('commit');

// Both get the same generated id, which only the first to commit can keep.
for (const stream of [first, second]) {
  await stream.run('begin concurrent');
  deepStrictEqual((await stream.run('insert into line default values')).lastInsertRowid, 1n);
}
await first.run('commit');
await rejects(second.run('commit'), { code: /^SQLITE_BUSY/, message: /insert into line/ });
deepStrictEqual((await second.run('insert into line default values')).lastInsertRowid, 2n);

const { rows } = await client.execute(
  'select n, (select count(*) from item), (select count(*) from line) from counter',
);
deepStrictEqual(Array.from(rows[0]), [5, 4, 2]);

// The manual's way for the transactions of @libsql/client.
async function beginConcurrent() {
  const tx = await client.transaction('deferred');
  await tx.executeMultiple('ROLLBACK');
  await tx.executeMultiple('BEGIN CONCURRENT');
  return tx;
}
const transactions = await Promise.all(streams.map(beginConcurrent));
for (const [at, tx] of transactions.entries()) {
  await tx.batch([['insert into item values (?)', [`tx ${at}`]], 'update counter set n = n + 1']);
}
const [reading, undone, ...others] = transactions;
deepStrictEqual((await reading.execute('select n from counter')).rows[0].n, 6);
await undone.rollback();
for (const tx of others) await tx.commit();
await rejects(reading.commit(), { code: /^SQLITE_BUSY/, message: /select n from counter/ });
deepStrictEqual((await client.execute('select n from counter')).rows[0].n, 7);
client.close();
hrana.close();
