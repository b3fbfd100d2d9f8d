// Copies SQLite's WASM module, a development dependency, to the compiled code. It is part of the package.
import { copyFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { fileURLToPath } from 'node:url';

const require = createRequire(import.meta.url);
const target = fileURLToPath(new URL('../../dist/app/sqlite3.wasm', import.meta.url));
copyFileSync(require.resolve('@sqlite.org/sqlite-wasm/sqlite3.wasm'), target);
