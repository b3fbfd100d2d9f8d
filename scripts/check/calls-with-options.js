// Prints the public calls that take options, from the declarations that the package's entry points export.
// src/app/unknown-options.test.ts checks that each of them refuses an unknown option.
import { declarationOf, entryPoints } from '../docs/reference/exports.js';
import { isInternal, membersOf, typeNames } from '../docs/reference/signatures.js';

/** Matches the name of a parameter, or of its type, that stands for options even if it is required. */
const OPTIONS = /options$|config$|settings$|credentials$/i;

/**
 * Returns names such as `connect`, `Database.close` and `QuorateDialect.constructor`. A second parameter with options is
 * named too, as in `Tokens.add call`. The drop-in drivers are left out, since they treat options as the originals do.
 */
function callsWithOptions() {
  const exported = new Set(entryPoints().flatMap(([, exports]) => [...exports.values()]));
  const own = [...exported].filter(({ file }) => !file.path.startsWith('src/drop-in/'));
  const names = own.flatMap(({ file, name, parts }) =>
    parts
      .filter((part) => !isInternal(part))
      .flatMap(({ node }) => signaturesOf(file, name, node))
      .flatMap(([call, { params }]) =>
        params
          .filter((parameter) => takesOptions(file, parameter))
          .map((parameter, at) => (at === 0 ? call : `${call} ${parameter.name}`)),
      ),
  );
  return [...new Set(names)].sort();
}

/** Returns the name and the node of a function, or of each function among the members of a type. */
function signaturesOf(file, name, node) {
  const type = node.id?.typeAnnotation?.typeAnnotation ?? node.typeAnnotation ?? node;
  const owners = type.types ?? [type];
  const members = owners
    .flatMap((owner) => membersOf(file, owner))
    .map((member) => [
      member.node.key ? `${name}.${member.name}` : name,
      member.node.params ? member.node : (member.node.value ?? member.type),
    ]);
  const own = [node.init, ...owners].map((each) => [name, each]);
  return [...own, ...members].filter(([, each]) => each?.params !== undefined);
}

/** Options have a name that says so, or are an object that is destructured or may be left out. */
function takesOptions(file, parameter) {
  const { name = 'options', optional, typeAnnotation } = parameter.left ?? parameter;
  const type = typeAnnotation?.typeAnnotation;
  if (parameter.type === 'RestElement' || type === undefined) return false;
  if (type.type === 'TSIndexedAccessType' || type.params) return false;
  const types = typeNames(type);
  if ([name, ...types].some((each) => OPTIONS.test(each))) return true;
  const isInterface = (each) =>
    declarationOf(file.path, each)?.parts[0].node.type === 'TSInterfaceDeclaration';
  const isObject = type.type === 'TSTypeLiteral' || types.some(isInterface);
  return isObject && (optional === true || parameter.left !== undefined);
}

console.log(callsWithOptions().join('\n'));
