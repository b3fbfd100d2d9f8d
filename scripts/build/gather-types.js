// Collects the declarations that editors and compilers need. Like the code, they are CommonJS (dist/types), and ES
// modules (dist/esm-types) re-export them. Only the adapters are declared in both forms, because TypeScript treats the
// classes of a peer's ES module and of its CommonJS build as different types.
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, posix } from 'node:path';
import { fileURLToPath } from 'node:url';

const compiled = fileURLToPath(new URL('../../dist', import.meta.url));
const RELATIVE_IMPORT = /(?<=(?:from |import\()')(\.[^']+)\.[jt]s(?=')/g;

/** The declarations of the default exports that bundle.js adds. */
const DEFAULT_EXPORTS = {
  'drop-in/better-sqlite3/index': (from) => `export { Database as default } from ${from};\n`,
  'drop-in/node-sqlite/index': (from) => `export * as default from ${from};\n`,
};
/** `require('quorate/better-sqlite3')` returns the class itself. */
const REQUIRED_CLASS = `import * as all from './index.js';
declare const Database: typeof all.Database & typeof all;
type Database = all.Database;
export = Database;
`;

function write(file, text) {
  mkdirSync(dirname(join(compiled, file)), { recursive: true });
  writeFileSync(join(compiled, file), text);
}

/** `entries` are the source files that applications import, relative to src. */
export function gatherTypes(entries) {
  for (const name of ['types', 'esm-types']) {
    rmSync(join(compiled, name), { recursive: true, force: true });
  }
  write('types/package.json', '{ "type": "commonjs" }\n');
  const modules = new Set(entries.map((file) => file.replace(/\.ts$/, '')));
  const isAdapter = (module) => module.startsWith('adapters/');
  for (const entry of modules) {
    if (isAdapter(entry)) continue;
    const from = `'${posix.relative(posix.dirname(`/esm-types/${entry}`), `/types/${entry}.js`)}'`;
    const main = DEFAULT_EXPORTS[entry]?.(from) ?? '';
    write(`esm-types/${entry}.d.ts`, `export * from ${from};\n${main}`);
  }
  write('types/drop-in/better-sqlite3/required.d.ts', REQUIRED_CLASS);
  // The loop also reaches modules that are added meanwhile.
  for (const module of modules) {
    const folder = posix.dirname(module);
    const text = readFileSync(join(compiled, `${module}.d.ts`), 'utf8');
    write(`types/${module}.d.ts`, text);
    const asEsm = text.replace(RELATIVE_IMPORT, (specifier, path) => {
      const imported = posix.join(folder, path);
      modules.add(imported);
      if (isAdapter(imported)) return specifier;
      return posix.relative(`/esm-types/${folder}`, `/types/${imported}.js`);
    });
    if (isAdapter(module)) write(`esm-types/${module}.d.ts`, asEsm);
  }
}
