import { mkdtempSync, rmSync } from 'node:fs';
import { request } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { NodeMeasurements, QuorateNode } from '../../../dist/index.js';
import { startNode } from '../../../dist/index.js';
import { parseExposition } from '../../support/exposition-parser.ts';
import {
  type LeaderAndFollower,
  startLeaderAndFollower,
} from '../../support/leader-and-follower.ts';
import { freePort } from '../../support/processes/processes.ts';

/* What nodes say of themselves, in the process and at the HTTP port. */

/** With a header `host` of one's own, which `fetch` does not permit. */
function get(url: string, headers: Record<string, string> = {}): Promise<[number, string]> {
  return new Promise((resolve, reject) => {
    const asked = request(url, { headers }, (response) => {
      let text = '';
      response.setEncoding('utf8');
      response.on('data', (part: string) => {
        text += part;
      });
      response.on('end', () => resolve([response.statusCode ?? 0, text]));
    });
    asked.on('error', reject);
    asked.end();
  });
}

describe.each([{ threads: true }, { threads: false }])(
  'measurements, threads: $threads',
  ({ threads }) => {
    let nodes: LeaderAndFollower;
    beforeAll(async () => {
      nodes = await startLeaderAndFollower('measurements', threads);
    });
    afterAll(() => nodes.close());

    it('count commits, reads and failures where they ran', async () => {
      const { leader, follower } = nodes;
      const before = await leader.measurements();
      const db = leader.database('shop');
      await db.execute('CREATE TABLE t (a)');
      for (let i = 0; i < 20; i++) await db.execute('INSERT INTO t VALUES (?)', [i]);
      await db.query('SELECT count(*) FROM t');
      await expect(db.execute('INSERT INTO nowhere VALUES (1)')).rejects.toThrow('no such table');
      const after = await leader.measurements();
      expect(after.requests.commits.count - before.requests.commits.count).toBe(21);
      expect(after.requests.reads.count).toBeGreaterThan(before.requests.reads.count);
      expect(after.requests.failures).toEqual({ SQLITE_ERROR: 1 });
      expect(after.log?.writes.count).toBeGreaterThan(before.log?.writes.count ?? 0);
      expect(after.databases).toMatchObject([{ name: 'shop', transactions: 21 }]);
      expect(after).toMatchObject({ state: 'running', address: leader.address });
      expect(after.raft).toMatchObject({ role: 'leader', id: `${leader.id}`, elections: 1 });
      const other = after.raft?.members.find(({ id }) => id === `${follower.id}`);
      expect(other).toMatchObject({ replication: 'pipeline' });
      const followed = await follower.measurements();
      expect(followed.raft).toMatchObject({ role: 'follower', leader: { id: `${leader.id}` } });
      expect(followed.requests.commits.count).toBe(0);
    });

    it('name slow statements without their parameters', async () => {
      const db = nodes.leader.database('slow');
      // The measurements name only databases that exist.
      await db.execute('CREATE TABLE t (a)');
      const endless =
        'WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ?) SELECT count(*) FROM n';
      // Without threads it may not even take as long.
      const run = db.query(endless, [1e9], { timeoutMs: 300 });
      await expect(run).rejects.toThrow(/within 300 ms|longer than/);
      const slow = async () => (await nodes.leader.measurements()).slowStatements;
      const expected = { database: 'slow', sql: endless.replaceAll('1', '?'), count: 1 };
      await expect.poll(slow).toContainEqual(expect.objectContaining(expected));
    });
  },
);

describe('at the HTTP port', () => {
  const root = mkdtempSync(join(tmpdir(), 'quorate-measurements-'));
  let node: QuorateNode;
  let url: string;
  beforeAll(async () => {
    const port = await freePort();
    url = `http://127.0.0.1:${port}/quorate/measurements`;
    node = await startNode({
      dir: join(root, '1'),
      address: `127.0.0.1:${await freePort()}`,
      http: { address: `127.0.0.1:${port}` },
    });
    await node.ready();
  });
  afterAll(async () => {
    await node.close();
    rmSync(root, { recursive: true });
  });

  it('they are JSON', async () => {
    const [status, text] = await get(url);
    expect(status).toBe(200);
    const measured: NodeMeasurements = JSON.parse(text);
    expect(measured).toMatchObject({ state: 'running', raft: { role: 'leader' } });
  });

  it('Prometheus reads them in both of its formats', async () => {
    await node.database('shop').execute('CREATE TABLE t (a)');
    const metrics = url.replace('/quorate/measurements', '/metrics');
    const plain = parseExposition((await get(metrics))[1], 'prometheus');
    const accept = 'application/openmetrics-text;version=1.0.0;q=0.5,*/*;q=0.1';
    const open = parseExposition((await get(metrics, { accept }))[1], 'openmetrics');
    expect(open.size).toBe(plain.size);
    expect(plain.get('quorate_is_leader')?.samples).toMatchObject([{ value: 1 }]);
    expect(plain.get('quorate_database_bytes')?.samples).toHaveLength(1);
  });

  it('a page that was served under another name does not get them', async () => {
    const [status, text] = await get(url, { host: 'elsewhere.example:80' });
    expect(status).toBe(403);
    expect(JSON.parse(text)).toMatchObject({ code: 'HOST_REFUSED' });
    expect((await get(url, { host: 'localhost' }))[0]).toBe(200);
  });
});
