// The scenario of the tour with three processes.
import assert from 'node:assert/strict';
import { connect } from '../../../dist/app/quorate.js';
import { freeAddress } from '../../../test/support/launch/free-port.js';
import { expectNotes, LIMIT_MS, NOTES, waitFor } from './site.js';

/** The leader is killed, the others continue, and it returns so late that it needs a snapshot. */
export async function failover(site) {
  const servers = [await freeAddress(), await freeAddress(), await freeAddress()];
  const snapshots = ['--snapshot-threshold', '16', '--snapshot-trailing', '4'];
  const start = (i) =>
    site.start(`n${i}`, servers[i], ...snapshots, ...(i === 0 ? [] : ['--join', servers[0]]));
  const nodes = [await start(0), ...(await Promise.all([start(1), start(2)]))];
  const db = connect({ servers, database: 'app', timeoutMs: LIMIT_MS });
  // With an idempotency key, a write is repeated safely if the leader changes, as it may on a busy machine.
  let count = 0;
  const write = async () => {
    await db.execute('INSERT INTO note (body) VALUES (randomblob(3000))', [], {
      key: `note ${count}`,
    });
    count++;
  };
  try {
    await waitFor('three voters', async () => {
      const members = await db.cluster.members();
      return members.filter(({ role }) => role === 'voter').length === 3;
    });
    await db.execute(NOTES, [], { key: 'table' });
    while (count < 10) await write();
    assert.match(await site.fail('recover', 'n0', '--offline', '--dry-run'), /is in use by/);
    let leader;
    await waitFor('a leader', async () => {
      leader = await db.cluster.leader();
      return leader !== undefined;
    });
    const { lastIndex } = await db.cluster.status(leader.address);
    const killed = servers.indexOf(leader.address);
    await nodes[killed].stop('SIGKILL');
    await waitFor('snapshots that replace the log of the killed node', async () => {
      await write();
      const others = servers.filter((address) => address !== leader.address);
      const statuses = await Promise.all(others.map((address) => db.cluster.status(address)));
      return statuses.every(({ snapshotIndex }) => snapshotIndex > lastIndex + 32);
    });
    await start(killed);
    for (const readFrom of servers) await expectNotes(db, count, { readFrom });
    const { counters } = await db.cluster.status(leader.address);
    assert.ok(counters.snapshotsInstalled > 0, 'the returned node has installed no snapshot');
    return `the leader of three nodes was killed and came back; each node has all ${count} rows`;
  } finally {
    await db.close();
  }
}
