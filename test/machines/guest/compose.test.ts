import { cpSync } from 'node:fs';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { directoryForFile } from '../../support/temporary-directory.ts';
import { Guest } from '../support/guest.ts';
import { CHECKOUT, commandsOf } from '../support/manual.ts';

/* Follows examples/compose/README.md. The guest has no network, so it loads the image that the host has built. */

const root = directoryForFile('compose');
const README = commandsOf('examples/compose/README.md', 'docker compose up').replace(
  ' --build',
  '',
);
const SILENT_NAME_SERVER = `require('node:dgram').createSocket('udp4').bind(53, '127.0.0.1')`;
let guest: Guest;

const inExample = (script: string) => guest.run(`cd examples/compose\n${script}`);

/** Runs a statement through a node's HTTP port, and returns the first value of its result. Fails unless it succeeds. */
async function sql(port: number, statement: string): Promise<string | undefined> {
  const body = JSON.stringify({ requests: [{ type: 'execute', stmt: { sql: statement } }] });
  const { results } = JSON.parse(
    await guest.run(`curl -s 127.0.0.1:${port}/app/v2/pipeline -d '${body}'`),
  );
  expect(results).toMatchObject([{ type: 'ok' }]);
  return results[0].response.result.rows[0]?.[0].value;
}

beforeAll(async () => {
  guest = new Guest(root);
  cpSync(`${CHECKOUT}/examples/compose`, `${guest.shared}/examples/compose`, { recursive: true });
  guest.boot();
  await guest.run(`cp -r /lab/examples .
    systemctl start docker
    docker load --input /lab/image.tar
    for node in n1 n2 n3; do docker tag quorate compose-$node; done`);
});

afterAll(() => guest?.cutPower());

test("the README's commands form a cluster, which goes on without n1", async () => {
  const output = await guest.run(README);
  expect(output).toContain('3 of 3 voters are healthy');
  expect(output).toContain('"type":"ok"');
  await sql(8082, 'CREATE TABLE note AS SELECT 1 AS id');
  expect(await inExample('docker compose logs')).not.toContain('chmod');
});

test('a node stops in order while the name of a dead peer does not resolve', async () => {
  const exitCode =
    await inExample(`systemd-run --quiet --unit name-server node -e "${SILENT_NAME_SERVER}"
    sleep 15
    docker stop --time 5 compose-n2-1 compose-n3-1 >/dev/null
    systemctl stop name-server
    docker inspect --format '{{.State.ExitCode}}' compose-n2-1 compose-n3-1`);
  expect(exitCode).toBe('0\n0\n');
});

test('new containers go on with the data', async () => {
  await inExample('docker compose down && docker compose up -d --wait');
  await sql(8081, 'INSERT INTO note VALUES (2)');
  expect(await sql(8083, 'SELECT group_concat(id) FROM note')).toBe('1,2');
});

test('a node whose volume is deleted is healthy only once it votes again', async () => {
  await inExample(`docker compose down n3
    docker volume rm compose_n3
    docker compose up -d --wait
    docker compose kill n1`);
  await sql(8083, 'INSERT INTO note VALUES (3)');
  expect(await sql(8082, 'SELECT group_concat(id) FROM note')).toBe('1,2,3');
});
