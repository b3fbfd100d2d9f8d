import { utf8 } from '../base/index.ts';

/** Bytes in WebAssembly's binary format (https://webassembly.github.io/spec/core/binary/). */
export type Code = readonly number[];

export const I32 = 0x7f;
export const PAGE_BYTES = 65_536;
const HEADER = [0, 0x61, 0x73, 0x6d, 1, 0, 0, 0];
/** Ids of the sections, in the order that the format requires. */
const SECTIONS = { types: 1, imports: 2, functions: 3, exports: 7, code: 10 } as const;

/** Encodes an unsigned number in WebAssembly's variable-length format (LEB128). */
export function unsigned(value: number): Code {
  return value < 128 ? [value] : [(value & 127) | 128, ...unsigned(value >>> 7)];
}

/** Encodes the number of items, followed by the items. */
export function vector(items: readonly (Code | number)[]): Code {
  return [...unsigned(items.length), ...items.flat()];
}

export function name(text: string): Code {
  return vector([...utf8(text)]);
}

export function functionType(parameters: Code, results: Code): Code {
  return [0x60, ...vector(parameters), ...vector(results)];
}

/** Compiles a module from the encoded items of each section. */
export function compile(items: Record<keyof typeof SECTIONS, Code[]>): WebAssembly.Module {
  const names = Object.keys(SECTIONS) as (keyof typeof SECTIONS)[];
  const sections = names.map((each) => [SECTIONS[each], ...vector(vector(items[each]))]);
  return new WebAssembly.Module(Uint8Array.from(HEADER.concat(...sections)));
}
