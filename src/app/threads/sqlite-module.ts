import { readFileSync } from 'node:fs';
import { QuorateError } from '../../common/base/index.ts';
import { compileSqlite } from '../../core/engine/index.ts';
import { shippedFile } from '../shipped-file.ts';

let compiled: WebAssembly.Module | undefined;

/** Returns SQLite's WebAssembly module, which ships with the package. A thread compiles it on its first call. */
export function sqliteModule(): WebAssembly.Module {
  if (compiled !== undefined) return compiled;
  const file = shippedFile('sqlite3.wasm');
  let bytes: Uint8Array;
  try {
    bytes = readFileSync(file);
  } catch (cause) {
    throw new QuorateError(
      'SQLITE_MISSING',
      `${file.pathname} is missing; reinstall the package, or run "npm run build" in a checkout`,
      { cause },
    );
  }
  compiled = compileSqlite(bytes);
  return compiled;
}
