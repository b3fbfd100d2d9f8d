// An application with a leader and a follower in its process. It runs rounds of all uses whose names match `only`, and
// after each round prints what its threads retain, as a line of JSON.
import process from 'node:process';
import { connect, startNode } from 'quorate';
import { retainedByThreads } from './threads.mjs';
import { SCHEMA, USES } from './uses.mjs';

const {
  addresses: [first, second, http],
  rounds,
  turns,
  only,
} = JSON.parse(process.argv[2]);
const HOUR_MS = 3_600_000;
const options = {
  readers: 1,
  electionTimeoutMs: 10_000,
  // A node remembers something of each entry in its log, so the log must have its final length soon.
  snapshot: { threshold: 256, trailing: 256 },
  limits: { transactionIdleMs: HOUR_MS, transactionTotalMs: HOUR_MS },
  log() {},
};
const leader = await startNode({
  ...options,
  dir: 'leader',
  address: first,
  http: { address: http },
});
await leader.ready();
const follower = await startNode({ ...options, dir: 'follower', address: second, join: [first] });
await follower.ready();
process.env.QUORATE_SERVERS = first;
process.env.QUORATE_STANDBY = '0';

const work = [];
for (const [title, open] of Object.entries(USES)) {
  if (!new RegExp(only).test(title)) continue;
  const name = `use${work.length}`;
  const [onLeader, onFollower] = [leader.database(name), follower.database(name)];
  const remote = connect({ servers: [first], database: name });
  await onLeader.executeMultiple(SCHEMA);
  work.push(await open({ name, leader, follower, http, onLeader, onFollower, remote }));
}

for (let round = 0; round < rounds; round++) {
  // The uses keep in step, so that none is idle for long enough to lose a connection, and a leak with it.
  for (let i = 0; i < turns; i++) await Promise.all(work.map((turn) => turn()));
  console.log(JSON.stringify(await retainedByThreads()));
}
process.exit(0);
