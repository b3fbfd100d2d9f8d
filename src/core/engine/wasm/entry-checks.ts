import { wasm } from '../../../common/wasm/index.ts';

/*
 * sqlite3.wasm keeps its C stack in its memory, where an overflow would overwrite other data without a trap. And it seldom
 * calls back while it compiles SQL, which can take minutes. So each function that uses the C stack gets a check at its entry:
 *
 *     if (--callsLeft === 0 || stackPointer < stackLimit) check(stackPointer);
 */

/** Positions in `SqliteLibrary.words` of the two variables. The build leaves the first 4 KiB of its memory unused. */
export const CALLS_LEFT = 512;
export const STACK_LIMIT = 513;
/** `check` takes the place of this imported function, which SQLite never calls, since it can open no file. */
export const CHECK_IMPORT = { name: 'fd_close', index: 1 } as const;

const HEADER_BYTES = 8;
const CODE_SECTION = 10;
/** `global.get 0`. The stack pointer is the build's only global. */
const STACK_POINTER = Buffer.of(0x23, 0);
const ZERO = [0x41, 0];
const ONE = [0x41, 1];
const [SUBTRACT, IS_ZERO, IS_LESS_UNSIGNED, OR] = [0x6b, 0x45, 0x49, 0x72];
const [IF, WITHOUT_RESULT, CALL, DROP, END] = [0x04, 0x40, 0x10, 0x1a, 0x0b];

const load = (word: number): wasm.Code => [...ZERO, 0x28, 2, ...wasm.unsigned(4 * word)];
const store = (word: number, value: wasm.Code): wasm.Code =>
  [ZERO, value, 0x36, 2, wasm.unsigned(4 * word)].flat();

const ENTRY_CHECK = Uint8Array.from(
  [
    store(CALLS_LEFT, [...load(CALLS_LEFT), ...ONE, SUBTRACT]),
    [...load(CALLS_LEFT), IS_ZERO],
    [...STACK_POINTER, ...load(STACK_LIMIT), IS_LESS_UNSIGNED, OR],
    [IF, WITHOUT_RESULT, ...STACK_POINTER, CALL, CHECK_IMPORT.index, DROP, END],
  ].flat(),
);

/** Reads the numbers in a WebAssembly module. */
class ModuleReader {
  readonly #bytes: Buffer;
  offset: number;

  constructor(bytes: Buffer, offset: number) {
    this.#bytes = bytes;
    this.offset = offset;
  }

  unsigned(): number {
    const byte = this.#bytes[this.offset++];
    return byte < 128 ? byte : byte - 128 + 128 * this.unsigned();
  }

  /** Reads the size of an item, and returns where the item ends. */
  end(): number {
    const size = this.unsigned();
    return this.offset + size;
  }
}

/** Returns a copy of SQLite's module with the checks. Each process waits for this, so it makes few objects. */
export function withEntryChecks(module: Buffer): Buffer<ArrayBuffer> {
  const reader = new ModuleReader(module, HEADER_BYTES);
  while (reader.unsigned() !== CODE_SECTION) reader.offset = reader.end();
  const before = module.subarray(0, reader.offset);
  const after = module.subarray(reader.end());
  const count = reader.unsigned();
  // A check can add a byte to the size of its function.
  const code = new Uint8Array(module.length + count * (ENTRY_CHECK.length + 1));
  let length = 0;
  const add = (bytes: ArrayLike<number>): void => {
    code.set(bytes, length);
    length += bytes.length;
  };
  add(wasm.unsigned(count));
  /** The module is copied up to here. */
  let copied = reader.offset;
  let nextUse = 0;
  for (let left = count; left > 0; left--) {
    const sizeAt = reader.offset;
    const end = reader.end();
    const start = reader.offset;
    // The bytes of the instruction may also occur inside others. That only gives a function a check which it does not need.
    if (nextUse >= 0 && nextUse < start) nextUse = module.indexOf(STACK_POINTER, start);
    if (nextUse >= 0 && nextUse + STACK_POINTER.length <= end) {
      // Each group of local variables has a count and a type.
      for (let numbers = 2 * reader.unsigned(); numbers > 0; numbers--) reader.unsigned();
      add(module.subarray(copied, sizeAt));
      add(wasm.unsigned(end - start + ENTRY_CHECK.length));
      add(module.subarray(start, reader.offset));
      add(ENTRY_CHECK);
      copied = reader.offset;
    }
    reader.offset = end;
  }
  add(module.subarray(copied, reader.offset));
  const size = Uint8Array.from(wasm.unsigned(length));
  return Buffer.concat([before, size, code.subarray(0, length), after]);
}
