// Set-up file of Vitest. `toEqual` compares typed arrays element by element, which takes seconds for a megabyte.
import { isDeepStrictEqual } from 'node:util';
import { expect } from 'vitest';

/** Node's comparison is at least as strict. Arrays that it finds different are left to Vitest. */
function areSameBytes(a: unknown, b: unknown): true | undefined {
  return (ArrayBuffer.isView(a) && isDeepStrictEqual(a, b)) || undefined;
}

// Vitest runs this file again before each test file, and keeps the testers.
const ADDED = Symbol.for('quorate.compare-bytes');
if (!(ADDED in globalThis)) expect.addEqualityTesters([areSameBytes]);
Reflect.set(globalThis, ADDED, true);
