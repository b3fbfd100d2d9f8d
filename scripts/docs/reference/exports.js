// Follows imports and exports to declarations. A declaration is `{ file, name, parts }`, where each part has a syntax
// `node` and its `doc` comment. Overloads have several parts, and so do a type and a constant of the same name.
import { readFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import { docOf, parseFile, root } from './source.js';

const modules = new Map();

/** Returns the entry points of the package: pairs of a name, such as `quorate/client`, and its exports by name. */
export function entryPoints() {
  const manifest = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  return Object.entries(manifest.exports)
    .filter(([, entry]) => entry.import !== undefined)
    .map(([name, entry]) => {
      const path = entry.import.types.replace('./dist/esm-types', 'src').replace('.d.ts', '.ts');
      const exports = exportedNames(path).map((each) => [each, exported(path, each)]);
      return [posix.join(manifest.name, name), new Map(exports)];
    });
}

/** Returns the declaration that a name refers to in a file; undefined if it is not one of this package. */
export function declarationOf(path, name) {
  const { declared, imports } = moduleAt(path);
  return declared.get(name) ?? imports.get(name)?.();
}

function exported(path, name) {
  const { exports, stars } = moduleAt(path);
  return exports.get(name)?.() ?? stars.map((star) => exported(star, name)).find(Boolean);
}

function exportedNames(path) {
  const { exports, stars } = moduleAt(path);
  return [...exports.keys(), ...stars.flatMap(exportedNames)];
}

function moduleAt(path) {
  if (!modules.has(path)) modules.set(path, readModule(path));
  return modules.get(path);
}

/** Imports and exports are functions that find the declaration, so that only the files that matter are parsed. */
function readModule(path) {
  const file = parseFile(path);
  const [declared, imports, exports, stars] = [new Map(), new Map(), new Map(), []];
  for (const statement of file.statements) {
    const { type, source, specifiers = [], declaration } = statement;
    if (source && !source.value.startsWith('.')) continue;
    const from = source && posix.join(posix.dirname(path), source.value);
    if (type === 'ExportAllDeclaration') stars.push(from);
    for (const { local, imported, exported: alias } of specifiers) {
      if (imported) imports.set(local.name, () => exported(from, imported.name));
      else if (alias && from) exports.set(alias.name, () => exported(from, local.name));
      else if (alias) exports.set(alias.name, () => declarationOf(path, local.name));
    }
    const declaring = declaration ?? statement;
    const node = declaring.declarations?.[0] ?? declaring;
    const name = node.id?.name;
    if (name === undefined) continue;
    // The implementation of an overloaded function is not one of its signatures.
    if (node.type === 'FunctionDeclaration' && declared.has(name)) continue;
    if (!declared.has(name)) declared.set(name, { file, name, parts: [] });
    declared.get(name).parts.push({ node, doc: docOf(file, statement) });
    if (declaration) exports.set(name, () => declared.get(name));
  }
  return { declared, imports, exports, stars };
}
