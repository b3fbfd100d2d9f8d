// Prints types and signatures as a user needs them: without bodies, comments and internal members.
import { docOf } from './source.js';

const LINE_MAX = 100;

/** Returns the source of a type on one line; '' if there is no node. */
export function typeText(file, node) {
  if (!node) return '';
  return file.text
    .slice(node.start, node.end)
    .replaceAll(/\/\*[\s\S]*?\*\/|(?<=\s)\/\/.*|\breadonly (?=\w+\??:)/g, '')
    .replaceAll(/\s+/g, ' ')
    .replaceAll(/(?<=[(<[]) (?:\| )?|,? (?=[)>\]])|;(?= \})|(?<=^|[:,] )\| /g, '')
    .replaceAll(/(?<=\?: [^;{}]*) \| undefined(?=;| \})/g, '');
}

/** Returns the signature of a function, a method or a constructor. */
export function signature(file, name, node) {
  const { typeParameters, params, returnType } = node.value ?? node;
  const parameters = params.map((each) => parameter(file, each));
  const around = (list) =>
    `${name}${typeText(file, typeParameters)}(${list})${typeText(file, returnType)}`;
  const line = around(parameters.join(', '));
  return line.length <= LINE_MAX ? line : around(`\n  ${parameters.join(',\n  ')}\n`);
}

function parameter(file, node) {
  if (node.type === 'RestElement') return typeText(file, node);
  const hasDefault = node.type === 'AssignmentPattern';
  // A destructured parameter has no name.
  const { name = 'options', optional, typeAnnotation } = hasDefault ? node.left : node;
  if (!typeAnnotation) return typeText(file, node);
  return `${name}${optional || hasDefault ? '?' : ''}${typeText(file, typeAnnotation)}`;
}

/** Returns the public members of an interface, a class or an object type. */
export function membersOf(file, owner) {
  return (owner.members ?? owner.body?.body ?? [])
    .filter(
      ({ key, computed, override }) => key?.type !== 'PrivateIdentifier' && !computed && !override,
    )
    .map((node) => ({
      node,
      name: node.key ? typeText(file, node.key) : `[${typeText(file, node.parameters?.[0])}]`,
      doc: docOf(file, node),
      isCall: node.kind === 'method' || node.kind === 'constructor',
      type: (node.typeAnnotation ?? node.value?.returnType)?.typeAnnotation,
    }))
    .filter((member) => !isInternal(member));
}

/** Whether the comment of a member or a declaration keeps it out of the reference. */
export function isInternal({ doc }) {
  return doc.tags('internal').length > 0;
}

/** Returns the identifiers within a node that may name a type. Function bodies are left out. */
export function typeNames(node) {
  if (typeof node !== 'object' || node === null || node.type === 'BlockStatement') return [];
  const name = (node.typeName ?? node.expression)?.name;
  return [...(name ? [name] : []), ...Object.values(node).flatMap(typeNames)];
}
