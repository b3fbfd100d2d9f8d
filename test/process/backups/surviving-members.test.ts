/* The first node of a cluster that has grown boots on a new disk beside its backups, while the other members are down. */
import { existsSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { type NodeOptions, type QuorateNode, startNode } from '../../../dist/index.js';
import { ONE_BACKUP } from '../../support/backup-interval.ts';
import { freeAddresses } from '../../support/launch/free-port.js';
import { caughtUp, votersAmong } from '../../support/processes/members.ts';
import { answerOf, startInProcess, stopAll } from '../../support/processes/program.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';

const root = directoryForFile('surviving-members');
const PATIENCE = { timeout: 90_000, interval: 200 };

beforeEach(() => {
  // The nodes of tests do not listen for the calls of members before they start.
  vi.stubEnv('NODE_ENV', 'production');
});

afterEach(async () => {
  vi.unstubAllEnvs();
  await stopAll();
});

async function notesOf(node: QuorateNode): Promise<unknown[]> {
  return (await node.database('app').query('SELECT text FROM note')).map(({ text }) => text);
}

/** Leaves three stopped voters with a backup of one row. The first has lost its disk, and has been refused. */
async function afterOutage(name: string) {
  const all = await freeAddresses(3);
  const dirs = all.map((_, i) => join(root, `${name}-${i}`));
  const backup = { everyMs: ONE_BACKUP.everyMs, to: join(root, `${name}-backups`) };
  const start = (i: number, options: Partial<NodeOptions> = {}): Promise<QuorateNode> =>
    startInProcess(dirs[i], {
      address: all[i],
      backup,
      ...(i > 0 && { join: [all[0]] }),
      ...options,
    });
  const first = await start(0);
  await first.database('app').execute("CREATE TABLE note AS SELECT 'old' AS text");
  await expect.poll(async () => (await first.status()).backup?.last, PATIENCE).toBeTruthy();
  for (const i of [1, 2]) await start(i);
  await votersAmong(all[0], 3);
  await caughtUp(all[0]);
  await stopAll();
  rmSync(dirs[0], { recursive: true });
  const { message } = await start(0).catch((error) => error);
  const restore = async (): Promise<void> => {
    const [, command] = message.split('again: quorate ');
    expect(await answerOf(command.split(' '))).toMatchObject({ code: 0 });
  };
  return { all, dirs, start, message, restore };
}

test('the refusal first advises starting the other members, and the node then joins them', async () => {
  const { all, start, message } = await afterOutage('joins');
  expect(message).toMatch(/start them.*--peers.*Restore the backups only if.*quorate restore/);
  const nodes = await Promise.all([start(1), start(2), start(0, { peers: all })]);
  await nodes[2].database('app').execute("INSERT INTO note VALUES ('new')");
  for (const node of nodes) expect(await notesOf(node)).toEqual(['old', 'new']);
});

test('once the directories of the others are renamed, the printed restore gives one cluster', async () => {
  const { dirs, start, message, restore } = await afterOutage('restores');
  expect(message).toMatch(/only if.*renamed their data directories/);
  for (const dir of dirs.slice(1)) renameSync(dir, `${dir}.old`);
  await restore();
  const nodes = await Promise.all([start(0), start(1), start(2)]);
  await nodes[0].database('app').execute("INSERT INTO note VALUES ('new')");
  for (const node of nodes) expect(await notesOf(node)).toEqual(['old', 'new']);
});

test('a restored node does not start while the old members have a leader', async () => {
  const { all, dirs, start, restore } = await afterOutage('refuses');
  await restore();
  const [survivor] = await Promise.all([start(1), start(2)]);
  await survivor.database('app').execute("INSERT INTO note VALUES ('new')");
  await expect(start(0)).rejects.toMatchObject({
    code: 'ALREADY_BOOTSTRAPPED',
    message: expect.stringMatching(/not creating a second cluster.*rename.*--peers/),
  });
  renameSync(dirs[0], `${dirs[0]}.old`);
  expect(await notesOf(await start(0, { peers: all }))).toEqual(['old', 'new']);
});

test('a restored node serves beside an old member, and stops once the old members have a leader', async () => {
  const { all, dirs, start, restore } = await afterOutage('stops');
  await restore();
  const logged: string[] = [];
  await using caller = await startNode({ dir: dirs[1], address: all[1], log: () => undefined });
  const first = await start(0, { log: ({ message }) => void logged.push(message) });
  await expect.poll(() => logged.join(), PATIENCE).toContain('ignoring Raft messages');
  await first.database('app').execute("INSERT INTO note VALUES ('restored')");
  await first.close();

  const restored = await start(0);
  let reason = '';
  restored.on('stopped', (event) => {
    reason = event.reason;
  });
  const survivor = await start(2);
  await expect.poll(() => reason, PATIENCE).toContain('holds a cluster of its own');
  await Promise.all([restored.close(), caller.close(), survivor.close()]);
  await expect(start(0)).rejects.toThrow('delete the file quorate-alone');
  rmSync(join(dirs[0], 'quorate-alone'));
  expect(await notesOf(await start(0))).toEqual(['old', 'restored']);
  expect(existsSync(join(dirs[0], 'quorate-alone'))).toBe(false);
});
