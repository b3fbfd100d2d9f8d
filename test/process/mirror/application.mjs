// An application with an embedded node. It runs the calls that `instance.ts` sends, and passes the node's log on.
//   node application.mjs OPTIONS_AS_JSON
import process from 'node:process';
import { inspect } from 'node:util';
import { startNode } from '../../../dist/app/quorate.js';

const ONE_LINE = { breakLength: Number.POSITIVE_INFINITY };

const { timeoutMs, ...options } = JSON.parse(process.argv[2]);
const log = ({ level, time, message, fields }) =>
  console.log(`${level}: ${new Date(time).toISOString()} ${message}`, inspect(fields, ONE_LINE));
const starting = startNode({ ...options, rows: 'plain', log });
const open = (node, name) => node.database(name, { timeoutMs });

const CALLS = {
  ready: (node) => node.ready({ timeoutMs, local: true }),
  measurements: (node) => node.measurements(),
  query: (node, name, sql) => open(node, name).query(sql),
  local: (node, name, sql) => open(node, name).local.all(sql),
  transaction: (node, name, statements, mode) =>
    open(node, name).transaction(
      async (transaction) => {
        for (const [sql, args] of statements) await transaction.execute(sql, args);
      },
      { mode, retries: 10 },
    ),
};

process.on('message', async ({ id, call, args }) => {
  try {
    process.send({ id, result: await CALLS[call](await starting, ...args) });
  } catch ({ message, code, outcome }) {
    process.send({ id, error: { message, code, outcome } });
  }
});
process.on('disconnect', () => process.exit(1));
process.on('SIGTERM', async () => {
  await (await starting).close();
  process.exit(0);
});
(await starting).on('stopped', ({ reason }) => {
  console.log(`error: the node has stopped: ${reason}`);
  process.exit(1);
});
