// Set-up file of Vitest. With `--import` instead, every thread of every node in the tests would load the compiler.
import { register } from 'node:module';

// Vitest runs this file again before each test file.
const REGISTERED = Symbol.for('quorate.typescript-hooks');
if (!(REGISTERED in globalThis)) register('./typescript-hooks.js', import.meta.url);
globalThis[REGISTERED] = true;
