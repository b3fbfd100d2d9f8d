// A route that next.test.ts adds to the example. Each request stores its text twice: alone, and in a transaction.
import { once } from 'node:events';
import process from 'node:process';
import { after } from 'next/server';
import { retryTransaction } from 'quorate';
import { db } from '../../db';

const add = (on, text) => on.insertInto('note').values({ text }).execute();

export async function POST(request) {
  const { text, holds } = await request.json();
  const released = holds && once(process, 'SIGUSR2');
  await add(db, text);
  await retryTransaction(() =>
    db.transaction().execute(async (tx) => {
      await add(tx, `${text} transaction`);
      if (holds) console.log(`holds ${text}`);
      await released;
    }),
  );
  if (holds) after(() => add(db, `${text} after`));
  return new Response();
}
