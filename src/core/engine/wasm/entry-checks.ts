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

/** Reads the numbers and the items of known size that make up a WebAssembly module. */
class ModuleReader {
  readonly #bytes: Buffer;
  offset: number;

  constructor(bytes: Buffer, offset = 0) {
    this.#bytes = bytes;
    this.offset = offset;
  }

  unsigned(): number {
    const byte = this.#bytes[this.offset++];
    return byte < 128 ? byte : byte - 128 + 128 * this.unsigned();
  }

  sized(): Buffer {
    const size = this.unsigned();
    this.offset += size;
    return this.#bytes.subarray(this.offset - size, this.offset);
  }
}

/** Returns a copy of SQLite's module with the checks. */
export function withEntryChecks(module: Buffer): Buffer<ArrayBuffer> {
  const sections = new ModuleReader(module, HEADER_BYTES);
  while (sections.unsigned() !== CODE_SECTION) sections.sized();
  const before = module.subarray(0, sections.offset);
  const bodies = new ModuleReader(sections.sized());
  const count = bodies.unsigned();
  const code = Array.from({ length: count }, () => withSize(withCheck(bodies.sized())));
  const section = withSize([Uint8Array.from(wasm.unsigned(count)), ...code.flat()]);
  return Buffer.concat([before, ...section, module.subarray(sections.offset)]);
}

/** The bytes of the instruction may also occur inside others. That only gives a function a check which it does not need. */
function withCheck(body: Buffer): readonly Uint8Array[] {
  if (!body.includes(STACK_POINTER)) return [body];
  const locals = new ModuleReader(body);
  // Each group of local variables has a count and a type.
  for (let left = 2 * locals.unsigned(); left > 0; left--) locals.unsigned();
  return [body.subarray(0, locals.offset), ENTRY_CHECK, body.subarray(locals.offset)];
}

function withSize(parts: readonly Uint8Array[]): readonly Uint8Array[] {
  const size = parts.reduce((sum, { length }) => sum + length, 0);
  return [Uint8Array.from(wasm.unsigned(size)), ...parts];
}
