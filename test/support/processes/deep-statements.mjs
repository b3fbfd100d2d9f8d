// Runs deep statements on a node in this process, and prints what each has given: DIRECTORY ADDRESS FILE_WITH_TRIALS
import { readFileSync } from 'node:fs';
import process from 'node:process';
import { connect, startNode } from '../../../dist/app/quorate.js';

const [dir, address, file] = process.argv.slice(2);
const node = await startNode({ dir, address, log: () => undefined });
const bystander = node.database('bystander');
await bystander.execute('CREATE TABLE note (text)');

const stored = (query) => `INSERT INTO result SELECT a FROM (${query}) RETURNING a`;
const inTransaction = (mode, db, query, options) =>
  db.transaction((tx) => tx.first(mode === 'read' ? query : stored(query)), { ...options, mode });

/** Together these reach every thread. `own` is the application's handle, and `remote` that of a client on a socket. */
const WAYS = {
  query: ({ own }, query, options) => own.first(query, [], options),
  local: ({ own }, query) => own.local.get(query),
  write: ({ own }, query, options) => own.first(stored(query), [], options),
  transaction: ({ own }, ...rest) => inTransaction('write', own, ...rest),
  concurrent: ({ own }, ...rest) => inTransaction('concurrent', own, ...rest),
  'remote query': ({ remote }, query, options) => remote.first(query, [], options),
  'remote read transaction': ({ remote }, ...rest) => inTransaction('read', remote, ...rest),
  'remote transaction': ({ remote }, ...rest) => inTransaction('write', remote, ...rest),
};

/** Returns what `work` gives, or the code of its error. Another database must take a write afterwards. */
async function outcomeOf(work) {
  let outcome;
  try {
    outcome = await work();
  } catch (error) {
    outcome = error.code ?? `${error}`;
  }
  await bystander.execute("INSERT INTO note VALUES (upper('hello'))");
  return outcome;
}

const outcomes = [];
for (const [i, { statement, ways, timeoutMs }] of JSON.parse(
  readFileSync(file, 'utf8'),
).entries()) {
  const database = `deep-${i}`;
  const handles = {
    own: node.database(database),
    remote: connect({ servers: [address], database }),
  };
  const refusal = await outcomeOf(async () => {
    await handles.own.executeMultiple(
      `BEGIN; ${statement.schema}; ${statement.write ?? ''}; COMMIT`,
      { timeoutMs: 120_000 },
    );
    await handles.own.query('SELECT 1');
  });
  const given = {};
  for (const way of ways) {
    const run = async () => (await WAYS[way](handles, statement.query, { timeoutMs })).a;
    given[way] = refusal ?? (await outcomeOf(run));
  }
  outcomes.push(given);
  await handles.remote.close();
}
const { defects } = await node.measurements();
await node.close();
console.log(JSON.stringify({ outcomes, defects }));
