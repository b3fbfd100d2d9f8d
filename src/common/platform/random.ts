import { randomInt } from 'node:crypto';
import type { Random } from '../base/index.ts';

/** Random numbers of the operating system. Node fetches them in blocks. */
export class SystemRandom implements Random {
  uint32(): number {
    return randomInt(2 ** 32);
  }

  float(): number {
    return this.uint32() / 2 ** 32;
  }
}
