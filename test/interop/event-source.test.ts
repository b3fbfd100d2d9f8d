import { type ChildProcess, spawn } from 'node:child_process';
import { existsSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { connect, type QuorateNode, startNode } from '../../dist/index.js';
import { votersAmong } from '../support/processes/members.ts';
import { installPackages } from '../support/processes/packages.ts';
import { eventually, freePort } from '../support/processes/processes.ts';
import { directoryForFile } from '../support/temporary-directory.ts';
import { interoperabilityRequired } from './peers.ts';

/* Changed rows reach a real EventSource through a real nginx, across the restart of a node and the loss of the leader. */

const NGINX = '/usr/sbin/nginx';
const root = directoryForFile('event-source');
const installed = await installPackages(root, ['--ignore-scripts', 'eventsource@5.1.9']);
const missing =
  (installed.code === 0 ? undefined : installed.output.trim()) ??
  (existsSync(NGINX) ? undefined : 'nginx is not installed');

interface Source {
  onmessage: ((event: { readonly data: string }) => void) | null;
  close(): void;
}

const nodes: QuorateNode[] = [];
const sources: Source[] = [];
let nginx: ChildProcess | undefined;

afterAll(async () => {
  for (const source of sources) source.close();
  nginx?.kill();
  await Promise.all(nodes.map((node) => node.close()));
});

test('EventSource can be installed where it is required', () => {
  if (interoperabilityRequired) expect(installed).toMatchObject({ code: 0 });
});

/** `/all/` has nginx's defaults and all nodes. `/one/` has one node, and the manual's remedy for its downtime. */
async function startNginx(port: number, https: readonly string[]): Promise<void> {
  const paths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'];
  const configuration = `
    daemon off; master_process off; pid ${root}/pid; events {}
    http {
      access_log off; ${paths.map((name) => `${name}_temp_path ${root}/${name};`).join(' ')}
      upstream localhost { ${https.map((address) => `server ${address};`).join(' ')} }
      server {
        listen 127.0.0.1:${port};
        location /all/ { proxy_pass http://localhost/; }
        location /one/ { proxy_pass http://${https[0]}/; error_page 502 504 = @retry; }
        location @retry { default_type text/event-stream; return 200 "retry: 1000\\n"; }
      }
    }`;
  const file = join(root, 'nginx.conf');
  writeFileSync(file, configuration);
  nginx = spawn(NGINX, ['-p', root, '-e', join(root, 'log'), '-c', file], { stdio: 'ignore' });
  await eventually('nginx', () => fetch(`http://127.0.0.1:${port}/`));
}

/** Returns the list to which the ids of inserted rows are added. */
async function listen(url: string): Promise<number[]> {
  const { EventSource } = createRequire(join(root, 'index.js'))('eventsource');
  const source: Source = new EventSource(`${url}/quorate/changes?rows=item&after=0`);
  sources.push(source);
  const ids: number[] = [];
  source.onmessage = ({ data }) => ids.push(JSON.parse(data).new.id);
  await expect.poll(() => ids).toEqual([1]);
  return ids;
}

test.skipIf(missing !== undefined)(
  `each row arrives once (${missing ?? 'installed'})`,
  async () => {
    const place = async (): Promise<string> => `127.0.0.1:${await freePort()}`;
    const servers = [await place(), await place(), await place()];
    const https = [await place(), await place(), await place()];
    const start = async (i: number): Promise<void> => {
      const own = { dir: join(root, `n${i}`), address: servers[i], http: { address: https[i] } };
      const joins = i === 0 ? {} : { join: [servers[0]] };
      nodes[i] = await startNode({ ...own, ...joins, threads: false, log: () => undefined });
    };
    for (const i of servers.keys()) await start(i);
    await votersAmong(servers.join(), 3);
    const port = await freePort();
    await startNginx(port, https);
    const db = connect({ servers, database: 'app' });
    await db.execute('create table item (id integer primary key)');
    const insert = (id: number): Promise<unknown> =>
      db.execute('insert into item values (?)', [id], { key: `${id}`, timeoutMs: 60_000 });
    await insert(1);

    // nginx gives the first request to the first node, which also leads.
    const heard = [
      await listen(`http://127.0.0.1:${port}/all`),
      await listen(`http://127.0.0.1:${port}/one`),
      await listen(`http://${https[0]}`),
    ];
    const expectAll = (ids: readonly number[]): Promise<void> =>
      expect.poll(() => heard, { timeout: 90_000 }).toEqual(heard.map(() => ids));
    await insert(2);
    await expectAll([1, 2]);

    await nodes[0].close();
    await insert(3);
    // This listener has come back through another node, so the others have tried in vain by now.
    await expect.poll(() => heard[0], { timeout: 90_000 }).toEqual([1, 2, 3]);
    await nodes[1].close();
    // The listeners now meet a node that is starting, and has no leader.
    await start(0);
    await insert(4);
    await expectAll([1, 2, 3, 4]);
    await db.close();
  },
);
