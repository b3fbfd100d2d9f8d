// Finds types that occur in a public signature but that an application cannot import. Reads the declarations in
// dist/types, in which the compiler begins each top-level statement at the start of a line.
import { posix } from 'node:path';

const DECLARATION =
  /^(?:export )?(?:declare )?(?:abstract )?(interface|type|class|function|const) (\w+)/;
const NAMED = /^(import|export) (?:type )?\{([^}]*)\}(?: from '([^']+)')?/;
const STAR = /^export (?:type )?\* from '([^']+)'/;
/** Matches strings and the names of properties and parameters, none of which refers to a type. */
const NO_REFERENCE = /'[^'\n]*'|"[^"\n]*"|\w+\??:/g;

/** Parses a declaration file. `read` returns its text without comments. */
function parse(file, read) {
  const parsed = { declared: new Map(), imported: new Map(), exported: new Map(), stars: [] };
  const target = (path) => posix.join(posix.dirname(file), path).replace(/\.[jt]s$/, '.d.ts');
  for (const statement of read(file).split(/^(?=export|import|declare|interface|type )/m)) {
    const [, kind, name] = DECLARATION.exec(statement) ?? [];
    const [, direction, list, from] = NAMED.exec(statement) ?? [];
    const [, star] = STAR.exec(statement) ?? [];
    if (name !== undefined) {
      // A function has one statement for each overload.
      const text = (parsed.declared.get(name)?.text ?? '') + statement;
      const isType = kind !== 'function' && kind !== 'const';
      parsed.declared.set(name, { file, name, text, isType });
      if (statement.startsWith('export')) parsed.exported.set(name, { file, name });
    } else if (star !== undefined) parsed.stars.push(target(star));
    else if (list !== undefined && (from === undefined || from.startsWith('.'))) {
      for (const [, original, alias] of list.matchAll(/(?:type )?(\w+)(?: as (\w+))?/g)) {
        const origin = { file: from === undefined ? file : target(from), name: original };
        parsed[`${direction}ed`].set(alias ?? original, origin);
      }
    }
  }
  return parsed;
}

/**
 * Returns the types that the exports of `entries` refer to, directly or not, and that no entry exports, as
 * `FILE: NAME`. The search does not report or follow the names in `internal`.
 */
export function unexportedTypes(entries, read, internal) {
  const files = new Map();
  const parsed = (file) => {
    if (!files.has(file)) files.set(file, parse(file, read));
    return files.get(file);
  };
  const inScope = (file, name) => {
    const origin = parsed(file).imported.get(name);
    return origin ? exportsOf(origin.file).get(origin.name) : parsed(file).declared.get(name);
  };
  const exportsOf = (file) => {
    const { exported, stars } = parsed(file);
    const named = [...exported].map(([name, origin]) => [
      name,
      origin.file === file ? inScope(file, origin.name) : exportsOf(origin.file).get(origin.name),
    ]);
    return new Map([...stars.flatMap((star) => [...exportsOf(star)]), ...named]);
  };
  const exported = new Set(entries.flatMap((entry) => [...exportsOf(entry).values()]));
  const reached = new Set(exported);
  // The loop also reaches declarations that are added meanwhile.
  for (const { file, text } of reached) {
    for (const [name] of text.replaceAll(NO_REFERENCE, '').matchAll(/\b[A-Z]\w+/g)) {
      const declaration = inScope(file, name);
      if (declaration?.isType && !internal.includes(name)) reached.add(declaration);
    }
  }
  return [...reached]
    .filter((each) => !exported.has(each))
    .map(({ file, name }) => `${file}: ${name}`);
}
