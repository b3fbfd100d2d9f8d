import { once } from 'node:events';
import fs from 'node:fs';
import { mkdtemp, readdir, rename, rm, stat, unlink, utimes, writeFile } from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import type { DiskError } from '../../base/index.ts';
import { DirectoryClaim, ownerOf } from './directory-claim.ts';

/* Two containers share a volume and lack the program `flock`. Only the directory tells them of each other. */

let root: string;
let heard: string[] = [];
beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), 'quorate-claim-'));
  heard = [];
});
afterEach(async () => {
  await rm(root, { recursive: true, force: true });
});

function take(lost: (error: DiskError) => void = () => undefined, isLocked = false) {
  const log = (_level: string, message: string): void => void heard.push(message);
  return DirectoryClaim.take(root, { isLocked, log, lost });
}

const ELSEWHERE = 'quorate-lock-ffffffff-flock-ffffffffffff';

/** A claim on a host that this one cannot ask. Its process has left it, or still renews it. */
async function claimElsewhere(): Promise<string> {
  const path = join(root, ELSEWHERE);
  await writeFile(path, 'process 7 on far-away\n');
  return path;
}

describe('a claim on a directory', () => {
  it('is exclusive until it is released, names its owner and leaves nothing', async () => {
    const claim = await take();
    await expect(take()).rejects.toMatchObject({
      code: 'ELOCKED',
      message: expect.stringContaining(`process ${process.pid} on `),
    });
    expect(claim.check()).toBeUndefined();
    expect(await ownerOf(root)).toContain(`process ${process.pid} on `);
    await claim.release();
    await (await take()).release();
    expect(await readdir(root)).toEqual([]);
  });

  it('goes to one of several processes that start at the same moment (S9)', async () => {
    // The winner waits one second for the others to give way. A busy host may take longer, so time is slowed down.
    const now = performance.now.bind(performance);
    const clock = vi.spyOn(performance, 'now').mockImplementation(() => now() / 10);
    onTestFinished(() => clock.mockRestore());
    for (let round = 0; round < 5; round++) {
      const results = await Promise.allSettled(Array.from({ length: 4 }, () => take()));
      const claims = results.flatMap((each) => (each.status === 'fulfilled' ? [each.value] : []));
      expect(claims).toHaveLength(1);
      await claims[0]?.release();
    }
  });

  it('of a killed process delays nobody on the same host', async () => {
    const claim = await take();
    const [name = ''] = (await readdir(root)).filter((each) => !each.endsWith('.live'));
    const socket = createServer().listen(join(root, 'socket'));
    await once(socket, 'listening');
    await claim.release();
    // As after a kill: claim and socket exist, and nobody listens.
    await writeFile(join(root, name), '');
    await rename(join(root, 'socket'), join(root, `${name}.live`));
    socket.close();
    await once(socket, 'close');
    expect(await ownerOf(root)).toBeUndefined();
    await (await take()).release();
    expect(heard).toEqual([]);
    expect(await readdir(root)).toEqual([]);
  });

  it('is respected while a process elsewhere renews it, whatever the clocks say', async () => {
    const path = await claimElsewhere();
    let second = 0;
    const renewing = setInterval(() => void utimes(path, second, second++), 500);
    try {
      await expect(take()).rejects.toMatchObject({
        code: 'ELOCKED',
        message: expect.stringContaining('process 7 on far-away'),
      });
      expect(await readdir(root)).toEqual([ELSEWHERE]);
    } finally {
      clearInterval(renewing);
    }
  });

  it('that is not renewed elsewhere is removed, and the log says why that takes time', async () => {
    await claimElsewhere();
    const claim = await take();
    expect(heard).toEqual([expect.stringMatching(/in use by process 7 on far-away; waiting/)]);
    expect(await readdir(root)).not.toContain(ELSEWHERE);
    await claim.release();
  });

  it('that was removed meanwhile ends every change, and is reported once', async () => {
    const lost = vi.fn();
    const claim = await take(lost);
    const [name = ''] = (await readdir(root)).filter((each) => !each.endsWith('.live'));
    await unlink(join(root, name));
    await vi.waitFor(() => expect(lost).toHaveBeenCalled(), 10_000);
    await expect(claim.check()).rejects.toMatchObject({ code: 'ELOCKED' });
    await claim.release();
    expect(lost).toHaveBeenCalledTimes(1);
  });

  it('is renewed even if the volume refuses to set times', async () => {
    const { utimes: original } = fs;
    const refuse = (...given: readonly unknown[]): void => {
      const done = given.at(-1) as (error: Error) => void;
      done(Object.assign(new Error('operation not permitted'), { code: 'EPERM' }));
    };
    Object.assign(fs, { utimes: refuse });
    syncBuiltinESMExports();
    const claim = await take();
    const wall = vi.spyOn(Date, 'now').mockReturnValue(Date.now() + 60_000);
    try {
      const [name = ''] = (await readdir(root)).filter((each) => !each.endsWith('.live'));
      await utimes(join(root, name), 1, 1);
      await claim.check();
      expect((await stat(join(root, name))).mtimeMs).toBeGreaterThan(1_000);
      expect(await ownerOf(root)).toContain(`process ${process.pid} on `);
    } finally {
      wall.mockRestore();
      Object.assign(fs, { utimes: original });
      syncBuiltinESMExports();
      await claim.release();
    }
  });

  it('is checked before the first change by a process that was suspended (S9)', async () => {
    const claim = await take();
    const [name = ''] = (await readdir(root)).filter((each) => !each.endsWith('.live'));
    expect(claim.check()).toBeUndefined();
    const wall = vi.spyOn(Date, 'now').mockReturnValue(Date.now() + 60_000);
    try {
      await claim.check();
      await unlink(join(root, name));
      wall.mockReturnValue(Date.now() + 120_000);
      await expect(claim.check()).rejects.toMatchObject({ code: 'ELOCKED' });
    } finally {
      wall.mockRestore();
      await claim.release();
    }
  });
});
