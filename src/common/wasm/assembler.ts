import { assert, must, tooLittleAddressSpace } from '../base/index.ts';
import * as wasm from './wasm-module.ts';

/*
 * An assembler for one small WebAssembly function. Source code is written like the folded text format:
 * `(set length (+ length 4))`. A name is a variable, a number is a constant, and `;` begins a comment. Values have
 * 32 bits and no sign, unless the name of an instruction says otherwise.
 */

type Code = wasm.Code;

const NO_RESULT = 0x40;
const LOOP = 0x03;
const IF = 0x04;
const ELSE = 0x05;
const END = 0x0b;
const BRANCH_IF = 0x0d;
const GET = 0x20;
const SET = 0x21;
const CONSTANT = 0x41;

/** Opcodes of the simple instructions, by name. The opcode is emitted after the code of the instruction's operands. */
const INSTRUCTIONS: Readonly<Record<string, Code>> = {
  '+': [0x6a],
  '-': [0x6b],
  '*': [0x6c],
  '&': [0x71],
  '<<': [0x74],
  '>>': [0x76],
  '==': [0x46],
  '<': [0x49],
  '>': [0x4b],
  '>=': [0x4f],
  '<signed': [0x48],
  add64: [0x7c],
  equal64: [0x51],
  to32: [0xa7],
  to64: [0xad],
  load8: [0x2d, 0, 0],
  load16: [0x2f, 0, 0],
  load32: [0x28, 0, 0],
  load64: [0x29, 0, 0],
  store8: [0x3a, 0, 0],
  store16: [0x3b, 0, 0],
  store32: [0x36, 0, 0],
  store64: [0x37, 0, 0],
  /** `(copy to from length)`; the ranges may overlap. */
  copy: [0xfc, 0x0a, 0, 0],
  /** `(select a b condition)` gives `a` if the condition holds, else `b`. Both are always computed. */
  select: [0x1b],
  /** A recursive call of the function that is being assembled. */
  recurse: [0x10, 0],
  return: [0x0f],
};

/** Code generators for assignments and control flow. Each one arranges the compiled code of its operands itself. */
const FORMS: Readonly<Record<string, (...operands: Code[]) => Code>> = {
  set: ([, variable], value) => join(value, SET, variable),
  '+=': (variable, value) => FORMS.set(variable, join(variable, value, INSTRUCTIONS['+'])),
  if: (condition, ...body) => join(condition, IF, NO_RESULT, ...body, END),
  'if-else': (condition, then, other) => join(condition, IF, NO_RESULT, then, ELSE, other, END),
  'if-value': (condition, then, other) => join(condition, IF, wasm.I32, then, ELSE, other, END),
  /** `(do-while condition body…)` runs the body once before it checks the condition. */
  'do-while': (condition, ...body) => join(LOOP, NO_RESULT, ...body, condition, BRANCH_IF, 0, END),
  while: (condition, ...body) => FORMS.if(condition, FORMS['do-while'](condition, ...body)),
  /** `(do a b …)` groups several statements into one operand. */
  do: join,
};

function join(...parts: readonly (Code | number)[]): Code {
  const empty: Code = [];
  return empty.concat(...parts);
}

function signed(value: number): Code {
  const low = value & 127;
  const rest = value >> 7;
  const isLast = rest === (low & 64 ? -1 : 0);
  return isLast ? [low] : [low | 128, ...signed(rest)];
}

/** Translates the next expression, and removes its tokens. `tokens` are in reverse order. */
function translate(tokens: string[], variables: readonly string[]): Code {
  const token = must(tokens.pop(), 'a parenthesis is not closed');
  if (/^-?\d/.test(token)) return [CONSTANT, ...signed(Number(token) | 0)];
  if (token !== '(') {
    assert(variables.includes(token), () => `${token} is not a variable`);
    return [GET, variables.indexOf(token)];
  }
  const name = must(tokens.pop());
  // `(times 3 code)` stands for three copies of the code.
  const copies = name === 'times' ? Number(tokens.pop()) : undefined;
  const operands: Code[] = [];
  while (tokens.at(-1) !== ')') operands.push(translate(tokens, variables));
  tokens.pop();
  if (copies !== undefined) return join(...new Array<Code>(copies).fill(operands[0]));
  if (name in FORMS) return FORMS[name](...operands);
  return join(...operands, must(INSTRUCTIONS[name], `${name} is not an instruction`));
}

/** A WebAssembly function with one result. */
export interface WasmFunction {
  readonly parameters: readonly string[];
  readonly locals: readonly string[];
  readonly source: string;
}

/** Returns a module with the function `run` over the imported memory `env.memory`. */
function assemble({ parameters, locals, source }: WasmFunction): WebAssembly.Module {
  const tokens = `(do ${source.replace(/;.*/g, '')})`.match(/[()]|[^\s()]+/g) ?? [];
  const body = translate(tokens.reverse(), [...parameters, ...locals]);
  const parameterTypes = parameters.map(() => wasm.I32);
  return wasm.compile({
    types: [wasm.functionType(parameterTypes, [wasm.I32])],
    imports: [join(wasm.name('env'), wasm.name('memory'), 2, 0, 0)],
    functions: [[0]],
    exports: [join(wasm.name('run'), 0, 0)],
    code: [wasm.vector(join(1, locals.length, wasm.I32, body, END))],
  });
}

/** Sizes are in pages. Throws SQLITE_NOMEM: the runtime reserves 10 GB of address space, however little is used. */
export function reserveMemory(initial: number, maximum: number): WebAssembly.Memory {
  try {
    return new WebAssembly.Memory({ initial, maximum });
  } catch (cause) {
    throw tooLittleAddressSpace('SQLite', cause);
  }
}

/** An instance of a `WasmFunction`, with its own memory. */
export interface WasmProgram {
  readonly memory: ArrayBuffer;
  readonly run: (...parameters: number[]) => number;
}

/** Returns a factory for instances of a WebAssembly function, each with `bytes` of memory. Compiles on first use. */
export function wasmProgram(definition: WasmFunction): (bytes: number) => WasmProgram {
  let compiled: WebAssembly.Module | undefined;
  return (bytes) => {
    const pages = Math.ceil(bytes / wasm.PAGE_BYTES);
    const memory = reserveMemory(pages, pages);
    compiled ??= assemble(definition);
    const { exports } = new WebAssembly.Instance(compiled, { env: { memory } });
    return { memory: memory.buffer, run: exports.run as WasmProgram['run'] };
  };
}
