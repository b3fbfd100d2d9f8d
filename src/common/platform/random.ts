import { randomInt } from 'node:crypto';
import type { Random } from '../base/index.ts';

/** Random numbers from the operating system. Node fetches many at a time, so most need no system call. */
export class SystemRandom implements Random {
  uint32(): number {
    return randomInt(2 ** 32);
  }

  float(): number {
    return this.uint32() / 2 ** 32;
  }
}
