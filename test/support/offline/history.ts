import { createHash } from 'node:crypto';
import {
  type Entry,
  PAGE_SIZE_BYTES,
  type Random,
  randomBelow,
  term,
} from '../../../src/common/base/index.ts';
import { encodeConfiguration } from '../../../src/common/cluster/index.ts';
import { encodeDelta, encodeFrames, stampCommitTime } from '../../../src/common/wire/index.ts';

export const MEMBER = { id: 1n, address: '127.0.0.1:9001', role: 'voter' } as const;
/** Position of the number of pages in the header of a database. */
const SIZE_AT = 28;

export type Databases = ReadonlyMap<string, readonly Uint8Array[]>;

export interface Step {
  readonly entry: Entry;
  readonly after: Databases;
  /** Whether no transaction is under way after the entry. */
  readonly isWhole: boolean;
}

export function digests(databases: Databases): Record<string, string> {
  const digest = (images: readonly Uint8Array[]): string =>
    createHash('sha256').update(Buffer.concat(images)).digest('hex');
  return Object.fromEntries([...databases].map(([name, images]) => [name, digest(images)]));
}

/** A log as leaders write it: databases grow, shrink, go and return; transactions may be long, or never end. */
export function randomHistory(random: Random, format: 1 | 2, length: number): readonly Step[] {
  const below = (limit: number): number => randomBelow(random, limit);
  const steps: Step[] = [];
  let after: Databases = new Map();
  let leaderships = 1;
  const add = (type: Entry['type'], data: Uint8Array, isWhole = true): void => {
    if (type === 'barrier') leaderships++;
    if (type === 'command' && format === 2) stampCommitTime(data, 1e12 + steps.length);
    steps.push({ entry: { term: term(leaderships), type, data }, after, isWhole });
  };
  add('configuration', encodeConfiguration({ members: [MEMBER] }));
  while (steps.length < length || steps.at(-1)?.entry.type !== 'command') {
    const name = ['one', 'two'][below(2)];
    const old = after.get(name) ?? [];
    if (old.length > 0 && below(25) === 0) {
      after = new Map([...after].filter(([other]) => other !== name));
      add(
        'command',
        encodeFrames(name, [1], (_, target) => target.fill(0)),
      );
      continue;
    }
    const size = Math.max(1, old.length === 0 ? 6 : old.length + below(5) - 2);
    const pages = Array.from({ length: size }, (_, i) => {
      if (i > 0 && i < old.length && below(5) > 0) return old[i];
      const image = old[i]?.slice() ?? new Uint8Array(PAGE_SIZE_BYTES);
      image.set(
        Array.from({ length: 24 }, () => below(256)),
        100 + below(3900),
      );
      if (i === 0) new DataView(image.buffer).setUint32(SIZE_AT, size);
      return image;
    });
    const numbers = pages.flatMap((image, i) => (image === old[i] ? [] : [i + 1]));
    const copy = (number: number, target: Uint8Array): void => target.set(pages[number - 1]);
    const copyOld = (number: number, target: Uint8Array): void => target.set(old[number - 1] ?? []);
    const early = numbers.length > 2 && below(4) === 0 ? numbers.splice(2) : [];
    const before = early.length;
    if (before > 0)
      add('command', encodeFrames(name, early, copy, { before: 0, isLast: false }), false);
    if (before > 0 && below(4) === 0) {
      add('barrier', new Uint8Array(8));
      continue;
    }
    after = new Map([...after, [name, pages]]);
    const delta =
      format === 2 && before === 0 ? encodeDelta(name, numbers, copyOld, copy) : undefined;
    add('command', delta ?? encodeFrames(name, numbers, copy, { before, isLast: true }));
  }
  return steps;
}
