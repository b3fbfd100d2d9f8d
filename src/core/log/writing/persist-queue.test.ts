import { setImmediate } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { SimulatedDisk } from '../../../../proof/sim/twins/disk.ts';
import { logIndex, SeededRandom, term } from '../../../common/base/index.ts';
import { openLog } from '../index.ts';
import { FLOOR_FILE } from '../state-files/floor-file.ts';

const configuration = { members: [{ id: 1n, address: '127.0.0.1:9001', role: 'voter' }] } as const;

async function bootstrapped() {
  const disk = new SimulatedDisk({ random: new SeededRandom(1) }).mount();
  const { log } = await openLog(disk, { segmentBytes: 65_536 });
  await log.bootstrap(configuration);
  const entries = [{ term: term(1), type: 'command', data: new Uint8Array(8) }] as const;
  const append = (index: number) =>
    log.persist([{ kind: 'append', first: logIndex(index), entries }]);
  return { disk, log, append };
}

it('the floor follows short entries closely (M15)', async () => {
  const { disk, log, append } = await bootstrapped();
  for (let index = 2; index <= 600; index++) {
    await append(index);
    await setImmediate();
  }
  expect((await FLOOR_FILE.load(disk))?.index).toBeGreaterThan(600 - 256);
  await log.close();
});

it('commands wait for the space of a snapshot, but never delay a vote (L16)', async () => {
  const { log, append } = await bootstrapped();
  const index = logIndex(1);
  const writer = await log.beginSnapshot(
    { index, term: term(1), configurationIndex: index, configuration },
    16,
    0,
  );
  log.limitAppends(0);
  const appends = [2, 3, 4].map(append);
  await writer.write(Uint8Array.of(1, ...new Uint8Array(15)));
  await writer.finish();
  expect(log.lastIndex).toBe(2);
  log.limitAppends(log.appendedBytes);
  await appends[1];
  await setImmediate();
  expect(log.lastIndex).toBe(3);
  await log.persist([{ kind: 'metadata', term: term(2), vote: 1n }]);
  expect(log.lastIndex).toBe(4);
  await log.close();
});
