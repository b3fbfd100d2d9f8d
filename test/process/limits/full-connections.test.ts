import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { connect } from '../../../src/app/index.ts';
import { eventually } from '../../support/processes/processes.ts';
import { Program, startProgram } from '../../support/processes/program.ts';
import { RawClient } from '../../support/raw-client.ts';
import { HELLO_WORD } from '../../support/session-harness.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';

/* A program that opens connections and forgets them. */

const root = directoryForFile('full');

afterAll(async () => {
  await Program.killAll();
});

test('members elect a leader even while clients hold all connections', async () => {
  const few = ['--connections', '10', '--connections-per-address', '10'];
  const first = await startProgram(join(root, '1'), few);
  const others = [
    await startProgram(join(root, '2'), [...few, '--join', first.address]),
    await startProgram(join(root, '3'), [...few, '--join', first.address]),
  ];
  const nodes = [first, ...others];
  const servers = nodes.map(({ address }) => address);
  const admin = connect({ servers, database: 'app' });
  await eventually('three voters', async () => {
    const members = await admin.cluster.members();
    return members.filter(({ role }) => role === 'voter').length === 3 ? true : undefined;
  });
  const leader = await admin.cluster.leader();
  await admin.close();
  const idle: RawClient[] = [];
  const fill = async (address: string, count: number): Promise<void> => {
    for (let i = 0; i < count; i++) {
      const client = await RawClient.connect(address);
      client.send(HELLO_WORD);
      idle.push(client);
    }
  };
  for (const address of servers) await fill(address, 300);
  const led = nodes.find(({ address }) => address === leader?.address);
  await led?.program.stop('SIGKILL');
  // Whoever looks after the cluster needs no place either.
  const left = servers.filter((address) => address !== leader?.address);
  const client = connect({ servers: left, database: 'app', timeoutMs: 1_000 });
  const next = await eventually('another leader', () => client.cluster.leader());
  expect(left).toContain(next.address);
  const refused = await eventually('a call without a place', async () => {
    // A member that had a place for a question may have given it back.
    for (const address of left) await fill(address, 10);
    const late = connect({ servers: left, database: 'app', timeoutMs: 1_000 });
    const failed = await late.execute('CREATE TABLE IF NOT EXISTS t (a)').then(
      () => undefined,
      (error: unknown) => error,
    );
    await late.close();
    return failed;
  });
  expect(refused).toMatchObject({
    code: 'TIMEOUT',
    outcome: 'rolled-back',
    message: expect.stringContaining('Close idle connections'),
  });
  const { program } = nodes.find(({ address }) => address === next.address) ?? first;
  await program.says('Clients hold 10 connections: 10 from 127.0.0.1');
  for (const each of idle) each.close();
  await eventually('a place', () => client.execute('CREATE TABLE IF NOT EXISTS t (a)'));
  await client.close();
});
