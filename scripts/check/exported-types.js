// Finds types that occur in a public signature but that an application cannot import.
import { declarationOf, entryPoints } from '../docs/reference/exports.js';
import { membersOf, typeNames } from '../docs/reference/signatures.js';

/** Interfaces of the drop-in drivers that are exported through a type alias, because a constant has the same name. */
const ALIASED = ['Database', 'SqliteError', 'DatabaseSync', 'StatementSync'];

/** Returns the types that the package's exports refer to, directly or not, and that it does not export. */
export function unexportedTypes() {
  const exported = new Set(entryPoints().flatMap(([, exports]) => [...exports.values()]));
  const reached = new Set(exported);
  // The loop also reaches declarations that are added meanwhile.
  for (const { file, parts } of reached) {
    for (const name of typeNames(parts.map(({ node }) => publicPart(file, node)))) {
      const declaration = declarationOf(file.path, name);
      if (declaration !== undefined) reached.add(declaration);
    }
  }
  const isAliased = ({ file, name }) =>
    file.path.startsWith('src/drop-in/') && ALIASED.includes(name);
  return [...reached].filter((each) => !exported.has(each) && !isAliased(each));
}

function publicPart(file, node) {
  if (node.type === 'VariableDeclarator') return node.id;
  if (node.type !== 'ClassDeclaration') return node;
  return [node.implements, membersOf(file, node).map((member) => member.node)];
}
