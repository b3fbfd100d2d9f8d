import { randomInt } from 'node:crypto';
import { copyFileSync, writeFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { directoryForFile } from '../../support/temporary-directory.ts';
import { Guest, textOf } from '../support/guest.ts';

/* A cut loses the guest's cache. It does not show what a drive does with its own. */

const root = directoryForFile('power');
const CUTS = 3;
const DISKS = [
  { type: 'ext4', device: '/dev/vdb', port: 9001 },
  { type: 'xfs', device: '/dev/vdc', port: 9002 },
];
const INTACT = '{"lost":[],"damaged":0,"integrity":"ok"}';

test('power cuts lose no acknowledged write, on ext4 or xfs', async () => {
  const guest = new Guest(root);
  onTestFinished(() => guest.cutPower());
  copyFileSync(
    new URL('../support/power-writer.mjs', import.meta.url),
    `${guest.shared}/writer.mjs`,
  );
  const acknowledged = (type: string) => textOf(`${guest.shared}/${type}`).split('\n').length - 1;
  const writer = ({ type, device, port }: (typeof DISKS)[number], mode: string) => `modprobe ${type}
    blkid ${device} >/dev/null || mkfs.${type} -q ${device}
    mkdir /mnt/${type} && mount ${device} /mnt/${type}
    node /lab/writer.mjs /mnt/${type} 127.0.0.1:${port} /lab/${type} ${mode}`;
  const boot = () => {
    guest.boot({ hasSystemd: false });
    return guest.run('mount -t tmpfs none /mnt && mount -t tmpfs none /tmp');
  };

  for (const { type } of DISKS) writeFileSync(`${guest.shared}/${type}`, '');
  for (let cut = 0; cut < CUTS; cut++) {
    await boot();
    const goals = DISKS.map(({ type }) => acknowledged(type) + randomInt(100, 200));
    const jobs = DISKS.map((disk) => guest.start(writer(disk, 'write')));
    const isOver = (i: number) =>
      acknowledged(DISKS[i].type) >= goals[i] || textOf(`${jobs[i]}.code`) !== '';
    await expect.poll(() => DISKS.every((_, i) => isOver(i)), { timeout: 1_800_000 }).toBe(true);
    await guest.cutPower();
    for (const job of jobs) {
      expect(textOf(`${job}.output`)).toContain(INTACT);
      expect(textOf(`${job}.code`), textOf(`${job}.output`)).toBe('');
    }
  }
  await boot();
  for (const disk of DISKS) expect(await guest.run(writer(disk, 'check'))).toContain(INTACT);
  console.log(
    DISKS.map(({ type }) => `${type}: ${acknowledged(type)} acknowledged writes`).join(', '),
  );
});
