export * from './assembler.ts';
export * from './stack.ts';
export * as wasm from './wasm-module.ts';
