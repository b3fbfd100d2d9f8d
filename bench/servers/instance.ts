// A disposable instance of an application, as a client or with a replica. It works from its start until it is killed.
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect, startNode } from 'quorate';
import { answerOrders } from '../load/answering.ts';
import { workOn } from '../load/works.ts';

const PAUSE_MS = 50;
const OPTIONS = { consistency: 'lease', timeoutMs: 120_000 } as const;

const [role, addresses = '', dir] = process.argv.slice(2);
const servers = addresses.split(',');
process.on('disconnect', () => process.exit(0));

const node =
  role === 'replica'
    ? await startNode({ replica: true, join: servers, dir, log: () => undefined })
    : undefined;
await node?.ready();
const database =
  node?.database('bench', OPTIONS) ?? connect({ servers, database: 'bench', ...OPTIONS });

let transactions = 0;
answerOrders(async ({ order }) => {
  if (order !== 'progress') throw new Error('an instance only reports its progress');
  const isCopying = (await node?.status())?.replica?.state === 'copying';
  return { answer: 'progress', transactions, isCopying };
});

const [read, write] = [workOn(database, 'select'), workOn(database, 'transaction-mixed')];
for (;;) {
  await read();
  await write();
  transactions++;
  await sleep(PAUSE_MS);
}
