const I32 = 0x7f;
const I64 = 0x7e;
const F64 = 0x7c;
const SECTION = { types: 1, imports: 2, functions: 3, exports: 7, code: 10 } as const;
const HEADER = [0, 0x61, 0x73, 0x6d, 1, 0, 0, 0];
const FUNCTION_TYPE = 0x60;
const GET = 0x20;
const CALL = 0x10;
const END = 0x0b;
/** The instructions that convert a value to a type: f64.convert_i64_s and i64.trunc_f64_s. */
const CONVERT_TO = { [F64]: 0xb9, [I64]: 0xb0 } as const;

/** A function called across the border of JavaScript and WASM. Its 64-bit integers are passed as doubles. */
export type NumberFunction = (...args: number[]) => number;

/**
 * A function and its signature: the result first, then the parameters. `v` = nothing, `i` = i32, `k` = i64 that
 * JavaScript sees as a number.
 */
export type TypedFunction = readonly [signature: string, call: unknown];

type Code = readonly number[];
/** The WASM type that carries a 64-bit integer: i64 on SQLite's side, f64 on JavaScript's side. */
type Long = typeof I64 | typeof F64;

/** Returns an unsigned number in WebAssembly's format (LEB128). */
function unsigned(value: number): Code {
  return value < 128 ? [value] : [(value & 127) | 128, ...unsigned(value >>> 7)];
}

function vector(items: readonly (Code | number)[]): Code {
  return [...unsigned(items.length), ...items.flat()];
}

function section(id: number, items: readonly Code[]): Code {
  return [id, ...vector(vector(items))];
}

function name(text: string): Code {
  return vector([...Buffer.from(text)]);
}

function typeOf([result, ...parameters]: string, long: Long): Code {
  const types = (letters: string[]): Code =>
    vector(letters.map((letter) => (letter === 'k' ? long : I32)));
  return [FUNCTION_TYPE, ...types(parameters), ...types(result === 'v' ? [] : [result])];
}

/** Builds a module that imports functions named 0, 1, … and exports a trampoline for each under the same name. */
function moduleOf(signatures: readonly string[], inner: Long, outer: Long): WebAssembly.Module {
  const bodies = signatures.map(([result, ...parameters], called) => {
    const code = [0];
    for (const [i, letter] of parameters.entries()) {
      code.push(GET, i);
      if (letter === 'k') code.push(CONVERT_TO[inner]);
    }
    code.push(CALL, ...unsigned(called));
    if (result === 'k') code.push(CONVERT_TO[outer]);
    return vector([...code, END]);
  });
  const types = signatures.flatMap((each) => [typeOf(each, inner), typeOf(each, outer)]);
  const imports = signatures.map((_, i) => [...name('e'), ...name(`${i}`), 0, ...unsigned(2 * i)]);
  const functions = signatures.map((_, i) => unsigned(2 * i + 1));
  const exports = signatures.map((_, i) => [...name(`${i}`), 0, ...unsigned(bodies.length + i)]);
  const sections = [
    section(SECTION.types, types),
    section(SECTION.imports, imports),
    section(SECTION.functions, functions),
    section(SECTION.exports, exports),
    section(SECTION.code, bodies),
  ];
  return new WebAssembly.Module(Uint8Array.from(HEADER.concat(...sections)));
}

/** Compiled modules by their signatures, since the next engine needs the same ones. */
const compiled = new Map<string, WebAssembly.Module>();

/**
 * Returns small WASM functions through which `caller`, WASM or JavaScript, calls functions of the other side.
 * JavaScript sees 64-bit integers as doubles, which avoids BigInts and is exact for safe integers. All trampolines
 * share one WASM instance, because creating one for each would take longer than instantiating SQLite itself.
 */
export function trampolines(
  caller: 'wasm' | 'javascript',
  functions: readonly TypedFunction[],
): NumberFunction[] {
  const signatures = functions.map(([signature]) => signature);
  const [inner, outer]: Long[] = caller === 'wasm' ? [F64, I64] : [I64, F64];
  const key = `${caller} ${signatures}`;
  const module = compiled.get(key) ?? moduleOf(signatures, inner, outer);
  compiled.set(key, module);
  const imports = Object.fromEntries(functions.map(([, call], i) => [i, call]));
  const { exports } = new WebAssembly.Instance(module, { e: imports });
  return functions.map((_, i) => exports[i] as NumberFunction);
}
