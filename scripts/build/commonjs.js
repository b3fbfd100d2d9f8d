// Converts the bundler's ES modules to CommonJS. The bundler's own CommonJS reads every imported name through a getter
// at each use, and names its chunks differently. Here an import becomes a constant, which is exact as long as chunks
// form no cycle and export no variable that changes; `checkChunks` makes sure of both.

const IMPORT = /^import (?:(.+) from )?"([^"]+)";$/gm;
const EXPORT = /^export \{ ?(.*?) ?\}(?: from "([^"]+)")?;$/gm;
const DYNAMIC_IMPORT = /\bimport\("([^"]+)"\)/g;
/** The module's own URL. It is undefined inside an application's bundle, where `__filename` may name any file. */
const OWN_URL = `(module.paths?.length > 0 ? ${loading('node:url')}.pathToFileURL(__filename).href : void 0)`;

/** Returns the name of the CommonJS file for a chunk, and any other specifier unchanged. */
export function commonJsName(specifier) {
  return specifier.replace(/^((?:\.\/)?quorate[^/]*)\.js$/, '$1.cjs');
}

/** Returns an expression that loads a module. In the ES modules that esbuild makes, `require` cannot load Node's own. */
function loading(specifier) {
  const required = `require("${commonJsName(specifier)}")`;
  if (!specifier.startsWith('node:')) return required;
  return `(globalThis.process?.getBuiltinModule?.("${specifier}") ?? ${required})`;
}

/** Splits `a, b as c` into `[['a', 'a'], ['b', 'c']]`. */
function pairs(list) {
  const names = list.split(', ').filter((each) => each !== '');
  return names.map((each) => each.split(' as ')).map(([from, to = from]) => [from, to]);
}

/** Returns the statements that replace an import. `names` is what stands between `import` and `from`. */
export function asConstants(names, expression) {
  if (names === undefined) return `${expression};`;
  // One import can name the default export and, after a comma, all or some of the others.
  return names
    .split(/(?<=^[\w$]+), /)
    .map((each) => `const ${each.replace('* as ', '').replaceAll(' as ', ': ')} = ${expression};`)
    .join(' ');
}

/** Returns the code of a chunk as CommonJS, on the same lines. */
export function asCommonJs(code) {
  const exported = [];
  const converted = code
    .replace(IMPORT, (_line, names, specifier) => asConstants(names, loading(specifier)))
    .replace(EXPORT, (_line, list, specifier) => {
      if (specifier === undefined) {
        exported.push(...pairs(list).map(([local, name]) => `${name}: ${local}`));
        return '';
      }
      exported.push(...pairs(list).map(([, name]) => name));
      return asConstants(`{ ${list} }`, loading(specifier));
    })
    // Jest refuses `import()` unless Node runs with an experimental flag.
    .replace(
      DYNAMIC_IMPORT,
      (_call, specifier) => `Promise.resolve().then(() => ${loading(specifier)})`,
    )
    .replaceAll('import.meta.url', 'importMetaUrl');
  const url = code.includes('import.meta.url') ? `const importMetaUrl = ${OWN_URL}; ` : '';
  // Node finds the names for an `import` by reading this statement, so it has to stay a literal of identifiers.
  return `"use strict"; ${url}${converted}\nmodule.exports = { ${exported.join(', ')} };\n`;
}

/** Throws if `asCommonJs` would change what the chunks do. */
export function checkChunks(chunks) {
  const importsOf = new Map(chunks.map(({ fileName, imports }) => [fileName, imports]));
  const checked = new Set();
  const visit = (name, path) => {
    if (path.includes(name)) throw new Error(`chunks import each other: ${path.join(', ')}`);
    if (checked.has(name)) return;
    for (const next of importsOf.get(name) ?? []) visit(next, [...path, name]);
    checked.add(name);
  };
  for (const { fileName, code } of chunks) {
    visit(fileName, []);
    const locals = [...code.matchAll(EXPORT)].flatMap(([, list]) => pairs(list));
    const variable = locals.find(([local]) =>
      new RegExp(`^let ${local.replaceAll('$', '\\$')}\\b`, 'm').test(code),
    );
    if (variable !== undefined) throw new Error(`${fileName} exports the variable ${variable[0]}`);
  }
}
