/* Backups, restores and new members do not drop encryption, unless the operator asks for that. */
import fs from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { afterEach, expect, test, vi } from 'vitest';
import { type NodeOptions, type QuorateNode, startNode } from '../../../dist/index.js';
import { ONE_BACKUP } from '../../support/backup-interval.ts';
import { filesContaining } from '../../support/files-containing.ts';
import { freeAddress } from '../../support/launch/free-port.js';
import { eventually } from '../../support/processes/processes.ts';
import {
  answerOf,
  PROGRAM,
  Program,
  quorateInterrupted,
  startInProcess,
  startProgram,
  stopAll,
} from '../../support/processes/program.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';

const root = directoryForFile('kept-encryption');
const at = (name: string): string => join(root, name);
const PATIENCE = { timeout: 90_000, interval: 200 };
const SECRET = 'a confidential remark';
const [DATA_KEY, BACKUP_KEY] = ['ab'.repeat(32), 'cd'.repeat(32)];
fs.writeFileSync(at('data.key'), DATA_KEY, { mode: 0o600 });
fs.writeFileSync(at('backup.key'), BACKUP_KEY, { mode: 0o600 });

afterEach(async () => {
  vi.unstubAllEnvs();
  await stopAll();
});

const saying = (code: number, text: string) => ({ code, said: expect.stringContaining(text) });
const backupsIn = (to: string): string[] =>
  (fs.existsSync(to) ? fs.readdirSync(to) : []).filter((name) => /^\d{4}-/.test(name)).sort();
const problemOf = async (node: QuorateNode) => (await node.status()).backup?.problem;

function writeSecret(node: QuorateNode): Promise<unknown> {
  return node.database('app').execute(`create table note as select '${SECRET}' as text`);
}

/** Leaves one backup of an encrypted node in the directory that it returns. */
async function encryptedBackup(name: string): Promise<string> {
  const to = at(`${name}-backups`);
  const backup = { everyMs: ONE_BACKUP.everyMs, to, encryptionKey: BACKUP_KEY };
  const node = await startInProcess(at(name), { encryptionKey: DATA_KEY, backup });
  await writeSecret(node);
  await expect.poll(() => backupsIn(to), PATIENCE).toHaveLength(1);
  await node.close();
  return to;
}

test('an encrypted node makes unencrypted backups only on request, also after a restart', async () => {
  const [dir, to] = [at('readable'), at('readable-backups')];
  const first = await startInProcess(dir, { encryptionKey: DATA_KEY });
  await writeSecret(first);
  await first.close();
  const backup = { everyMs: ONE_BACKUP.everyMs, to };
  const options = { address: first.address, encryptionKey: DATA_KEY, backup };
  await expect(startInProcess(dir, options)).rejects.toThrow(/--backup-key-file.*--unencrypted/);
  expect(fs.existsSync(to)).toBe(false);
  await startInProcess(dir, { ...options, unencrypted: true });
  await expect.poll(() => backupsIn(to), PATIENCE).toHaveLength(1);
  expect(filesContaining(to, SECRET)).not.toEqual([]);
});

test('a node without a key joins encrypted members only on request', async () => {
  const member = await startInProcess(at('member'), { encryptionKey: DATA_KEY });
  await writeSecret(member);
  const place = { address: await freeAddress(), join: [member.address] };
  await expect(startInProcess(at('forgetful'), place)).rejects.toThrow(
    /encrypts its data.*--key-file FILE.*--encrypt.*--unencrypted/,
  );
  expect(await member.cluster.members()).toHaveLength(1);
  await stopAll();

  const again = await startInProcess(at('member'), {
    address: member.address,
    encryptionKey: DATA_KEY,
  });
  await startInProcess(at('forgetful'), { ...place, encryptionKey: DATA_KEY, encrypt: true });
  await startInProcess(at('plain'), { join: place.join, unencrypted: true });
  await expect.poll(() => filesContaining(at('plain'), SECRET), PATIENCE).not.toEqual([]);
  expect(await again.cluster.members()).toHaveLength(3);
  expect(filesContaining(at('forgetful'), SECRET)).toEqual([]);
}, 200_000);

test('the refusal of a node with backups names both keys', async () => {
  const member = await startInProcess(at('sealed-member'), { encryptionKey: DATA_KEY });
  const backup = { everyMs: ONE_BACKUP.everyMs, to: at('joiner-backups') };
  const place = { dir: at('joiner'), address: await freeAddress(), join: [member.address], backup };
  await using refused = await startNode({ ...place, log: () => undefined });
  await expect(refused.ready()).rejects.toThrow(/--key-file FILE.*--encrypt.*--backup-key-file/);
  await refused.close();
  const keys = { encryptionKey: DATA_KEY, backup: { ...backup, encryptionKey: BACKUP_KEY } };
  await startInProcess(place.dir, { ...place, ...keys, encrypt: true });
});

/** Starts a node that waits to be added. `outcome` returns why it has stopped by itself, or a file with the secret. */
async function waitingNode(name: string, address: string, options: Partial<NodeOptions> = {}) {
  const waits = { dir: at(name), address, start: 'wait', id: 3n, threads: false } as const;
  const node = await startNode({ ...waits, log: () => undefined, ...options });
  let reason: string | undefined;
  node.on('stopped', (event) => {
    reason = event.reason;
  });
  const outcome = () =>
    eventually('a stop or the data', async () => reason ?? filesContaining(at(name), SECRET).at(0));
  return { node, outcome, [Symbol.asyncDispose]: () => node.close({ handover: false }) };
}

test.each([
  ['by hand', { roles: 'manual' }, { unencrypted: true }],
  ['by the leader', {}, { encryptionKey: DATA_KEY, encrypt: true }],
] as const)(
  'a waiting node without a key stops before it gets encrypted data, if it is promoted %s',
  async (name, roles, remedy) => {
    const member = await startInProcess(at(`leader ${name}`), {
      encryptionKey: DATA_KEY,
      ...roles,
    });
    await writeSecret(member);
    const address = await freeAddress();
    await using first = await waitingNode(name, address);
    await member.cluster.add(3n, address);
    if ('roles' in roles) await member.cluster.assign(3n, 'stand-by');
    expect(await first.outcome()).toMatch(
      /encrypts its data.*--key-file FILE.*--encrypt.*--unencrypted/,
    );
    await first.node.close();
    // The directory now has an identity, so it no longer needs these options.
    await using again = await waitingNode(name, address, { start: undefined, id: undefined });
    expect(await again.outcome()).toContain('encrypts its data');
    await again.node.close();
    expect(filesContaining(at(name), SECRET)).toEqual([]);

    const node = await startInProcess(at(name), { address, start: 'wait', id: 3n, ...remedy });
    await node.ready({ local: true });
    expect(node.database('app').local?.all('select text from note')).toEqual([{ text: SECRET }]);
    expect(filesContaining(at(name), SECRET).length > 0).toBe('unencrypted' in remedy);
  },
);

test('a waiting node without a key becomes a voter of an unencrypted cluster, while a member hangs', async () => {
  const member = await startInProcess(at('plain-leader'), { roles: 'manual' });
  await writeSecret(member);
  const hung = await startProgram(at('hung'), ['--join', member.address, '--roles', 'manual']);
  await expect.poll(() => member.cluster.members(), PATIENCE).toHaveLength(2);
  hung.program.signal('SIGSTOP');
  const address = await freeAddress();
  await using _ = await waitingNode('plain-voter', address);
  await member.cluster.add(3n, address);
  await member.cluster.assign(3n, 'voter');
  await expect.poll(() => filesContaining(at('plain-voter'), SECRET), PATIENCE).not.toEqual([]);
});

test('members without a key restart and are promoted while encryption is turned on', async () => {
  const roles = 'manual';
  const first = await startInProcess(at('turned-on'), { roles });
  await writeSecret(first);
  const place = { roles, join: [first.address] } as const;
  const standBy = await startInProcess(at('stand-by'), place);
  const spare = await startInProcess(at('spare'), place);
  await first.cluster.assign(standBy.id, 'stand-by');
  await expect.poll(() => filesContaining(at('stand-by'), SECRET), PATIENCE).not.toEqual([]);
  await stopAll();

  const key = { encryptionKey: DATA_KEY, encrypt: true };
  const leader = await startInProcess(at('turned-on'), { address: first.address, roles, ...key });
  await startInProcess(at('stand-by'), { ...place, address: standBy.address });
  await startInProcess(at('spare'), { ...place, address: spare.address });
  for (const { id } of [standBy, spare]) await leader.cluster.assign(id, 'voter');
  await leader.database('app').execute("insert into note values ('another')");
});

test('a replica without a key stores nothing readable', async () => {
  const member = await startInProcess(at('source'), { encryptionKey: DATA_KEY });
  await writeSecret(member);
  const place = { dir: at('replica'), join: [member.address] };
  await using replica = await startNode({ ...place, replica: true, log: () => undefined });
  await replica.ready({ local: true });
  expect(replica.database('app').local?.all('select text from note')).toEqual([{ text: SECRET }]);
  expect(fs.readdirSync(place.dir)).toHaveLength(1);
  expect(filesContaining(place.dir, SECRET)).toEqual([]);
});

test.each([0, 1])('peer %i, which lacks a key, takes no part in a new cluster', async (keyless) => {
  const peers = [await freeAddress(), await freeAddress()].sort();
  const start = (i: number, options: Partial<NodeOptions>) =>
    startInProcess(at(`peer-${keyless}-${i}`), { address: peers[i], peers, ...options });
  const encrypted = start(1 - keyless, { encryptionKey: DATA_KEY });
  const dir = at(`peer-${keyless}-${keyless}`);
  const node = await startNode({ dir, address: peers[keyless], peers, log: () => undefined });
  await expect(node.ready()).rejects.toThrow('encrypts its data');
  await node.close();
  await start(keyless, { encryptionKey: DATA_KEY, encrypt: true });
  await writeSecret(await encrypted);
  expect(filesContaining(dir, SECRET)).toEqual([]);
});

test('the backup of an encrypted cluster is restored unencrypted only on request', async () => {
  const to = await encryptedBackup('lost');
  const common = ['--address', '127.0.0.1:9001', '--backup-key-file', at('backup.key'), to];
  const restore = (name: string, ...flags: string[]) =>
    answerOf(['restore', '--dir', at(name), ...common, ...flags]);
  expect(await restore('refused')).toEqual(saying(2, 'Pass --key-file'));
  expect(fs.existsSync(at('refused'))).toBe(false);
  expect(await restore('sealed', '--key-file', at('data.key'))).toMatchObject({ code: 0 });
  expect(filesContaining(at('sealed'), SECRET)).toEqual([]);
  expect(await restore('drill', '--unencrypted')).toMatchObject({ code: 0 });

  // A backup of release 0.8.0 does not say whether the data was encrypted.
  const file = join(to, backupsIn(to)[0], 'quorate-backup.json');
  const manifest = JSON.parse(fs.readFileSync(file, 'utf8'));
  fs.writeFileSync(file, JSON.stringify({ ...manifest, isDataEncrypted: undefined }));
  expect(await restore('unknown')).toEqual(saying(0, 'now holds its data UNENCRYPTED'));
});

test('a member without the backup key leaves the backups to one that has it (SEALED)', async () => {
  const to = at('shared-backups');
  const peers = [await freeAddress(), await freeAddress(), await freeAddress()];
  const start = (i: number, encryptionKey?: string, destination = to) =>
    startInProcess(at(`shared-${i}`), {
      address: peers[i],
      peers,
      backup: { everyMs: 1_000, to: destination, keep: 'all', encryptionKey },
    });
  const nodes = await Promise.all(peers.map((_, i) => start(i, BACKUP_KEY)));
  await writeSecret(nodes[0]);
  const untilMoreBackups = async (): Promise<void> => {
    const { length } = backupsIn(to);
    await expect.poll(() => backupsIn(to).length, PATIENCE).toBeGreaterThan(length + 1);
  };
  await untilMoreBackups();
  for (const i of [1, 2]) {
    await nodes[i].close();
    nodes[i] = await start(i);
  }
  await untilMoreBackups();

  await nodes[0].close();
  await expect.poll(() => problemOf(nodes[1]), PATIENCE).toMatch(/paused.*--backup-key-file/);
  expect(await answerOf(['status', '-s', peers[1]])).toEqual(saying(1, 'backups are paused'));
  nodes[0] = await start(0, BACKUP_KEY);
  await untilMoreBackups();
  await expect.poll(() => problemOf(nodes[1]), PATIENCE).toBe('');
  expect(filesContaining(to, SECRET)).toEqual([]);

  await nodes[0].close();
  await start(0, undefined, at('other-backups'));
  await expect.poll(() => filesContaining(at('other-backups'), SECRET), PATIENCE).not.toEqual([]);
  expect(filesContaining(to, SECRET)).toEqual([]);
}, 300_000);

test('quorate start ignores no variable for a key, and no other essential one on a new directory', async () => {
  const address = await freeAddress();
  const start = (env: NodeJS.ProcessEnv, ...flags: string[]) =>
    new Program(
      [process.execPath, PROGRAM, 'start', '--dir', at('shell'), '--address', address, ...flags],
      { env },
    );
  const refusal = (text: string) => ({ code: 2, stderr: expect.stringContaining(text) });
  const ofService = {
    QUORATE_BACKUP_TO: at('of-service'),
    QUORATE_BACKUP_KEY_FILE: at('backup.key'),
  };
  expect(await start(ofService).finish()).toMatchObject(refusal('pass --backup-to, or unset'));
  expect(fs.existsSync(at('shell'))).toBe(false);
  await (await startInProcess(at('shell'), { address })).close();

  const key = { QUORATE_KEY_FILE: at('data.key') };
  expect(await start(key).finish()).toMatchObject(refusal('QUORATE_KEY_FILE: pass --key-file'));
  const drill = start({ ...ofService, ...key }, '--key-file', at('data.key'), '--encrypt');
  await drill.serves();
  expect(drill.stderr).toContain('does not read QUORATE_BACKUP_TO');
});

test('a closed terminal leaves no decrypted backup behind', async () => {
  const source = ['--backup-key-file', at('backup.key')];
  const to = await encryptedBackup('hung-up');
  const temporary = at('temporary');
  fs.mkdirSync(temporary);
  vi.stubEnv('TMPDIR', temporary);
  const commands = [
    ['shell', '--backup', to, 'app', 'select count(*) from note'],
    ['restore', '--only', 'app', '--output', join(temporary, 'app.sqlite'), to],
    ['restore', '--dir', at('half'), '--address', '127.0.0.1:9001', '--unencrypted', to],
  ];
  for (const command of commands) {
    const ended = await quorateInterrupted([...command, ...source], temporary, 'SIGHUP');
    expect([ended.code, fs.readdirSync(temporary)]).toEqual([130, []]);
  }
});
