// Measures one side of a kind of work, alone in its process. The arguments are a `Task` in JSON and an empty directory.
// Prints a line of JSON for each size.
import { writeSync } from 'node:fs';
import process from 'node:process';
import type { Build } from '../servers/build.ts';
import type { Side } from './drivers.ts';
import { KINDS } from './kinds.ts';
import { measure } from './measure.ts';
import { Rig } from './rig.ts';

export interface Task {
  readonly build: Build;
  readonly kind: string;
  readonly side: Side;
  readonly sizes: readonly number[];
}

const { build, kind, side, sizes }: Task = JSON.parse(process.argv[2]);
const rig = new Rig(build, process.argv[3]);
// Whatever a side caches for its project then begins empty.
process.chdir(rig.directory);
process.env.QUORATE_LOG_LEVEL = 'error';
try {
  for (const size of sizes) {
    const work = await KINDS[kind].prepare(rig, side, size);
    writeSync(1, `${JSON.stringify(await measure(work))}\n`);
  }
} finally {
  await rig.stop();
}
process.exit(0);
