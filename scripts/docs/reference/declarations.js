// Describes a declaration in Markdown. A `scope` has the declaration's `file`, and `linkTo(name)`, which returns the
// address of the section on a type that the file names, if there is one. Its optional `shorten(text)` may replace the
// explanation of a member by a link.
import { blocks, code, codeBlock, fromComment } from './markdown.js';
import { membersOf, signature, typeNames, typeText } from './signatures.js';
import { nodesOfType } from './source.js';

export function description({ text, tags }) {
  return [
    tags('deprecated').map((advice) => `**Deprecated.** ${fromComment(advice)}`),
    fromComment(text).replace(/\bDefault\b(?=[ :,\n])/, '**Default**'),
    tags('example').map((example) => codeBlock('ts', example)),
  ];
}

/** Describes the overloads of a function or a method. */
export function describeCall(scope, name, parts) {
  // These overloads only change the type of the rows or the form of the statement, which the page says once.
  const isVariant = (type) => type === 'PlainRows' || type === 'Statement';
  const shown = parts.filter(
    ({ node }, at) => at === parts.length - 1 || !typeNames(node.params).some(isVariant),
  );
  return [
    shown.map(({ node, doc }) => [
      codeBlock('ts', signature(scope.file, name, node)),
      description(doc),
    ]),
    seeTypes(
      scope,
      shown.map(({ node }) => node),
    ),
  ];
}

/** Describes a declaration. `members` are those to list, by default all. */
export function describe(scope, name, parts, members) {
  const { node, doc } = parts.at(-1);
  const { file } = scope;
  if (node.params !== undefined) return describeCall(scope, name, parts);
  if (node.type === 'VariableDeclarator')
    return [codeBlock('ts', `const ${typeText(file, node.id)}`), description(doc)];
  if (node.type === 'TSTypeAliasDeclaration') {
    const source = `type ${name}${file.text.slice(node.id.end, node.end)}`;
    return [description(doc), codeBlock('ts', source), seeTypes(scope, node)];
  }
  const bases = (node.extends ?? [node.superClass]).filter(Boolean);
  return [
    description(doc),
    bases.length > 0 && `Extends ${bases.map((base) => linkedType(scope, base)).join(' and ')}.`,
    memberList(scope, members ?? membersOf(file, node)),
  ];
}

function memberList(scope, members) {
  return members
    .map((member) => `* ${memberItem(scope, member).replaceAll(/\n(?=.)/g, '\n  ')}`)
    .join('\n');
}

function memberItem(scope, { node, name, doc, isCall, type }) {
  const { file, shorten = (text) => text } = scope;
  const full = isCall ? signature(file, '', node).replaceAll(/\s+/g, ' ') : typeText(file, type);
  const text = node.optional ? full.replace(/ \| undefined$/, '') : full;
  const head = `**${code(node.optional ? `${name}?` : name)}**: ${linkedType(scope, node, text)}`;
  const explanation = shorten(blocks(description(doc)));
  const nested = nodesOfType('TSTypeLiteral', type)
    .flatMap((literal) => membersOf(file, literal))
    .filter((member) => member.doc.text !== '');
  return [explanation ? `${head}.` : head, explanation, memberList(scope, nested)]
    .filter(Boolean)
    .join('\n');
}

function linkedType(scope, node, text = typeText(scope.file, node)) {
  const names = linkedNames(scope, node);
  if (names.length === 0) return code(text);
  if (names.length === 1) return `[${code(text)}](${scope.linkTo(names[0])})`;
  return `${code(text)} (see ${links(scope, names)})`;
}

function seeTypes(scope, nodes) {
  const names = linkedNames(scope, nodes);
  return names.length > 0 && `See ${links(scope, names)}.`;
}

function linkedNames({ linkTo }, nodes) {
  return [...new Set(typeNames(nodes))].filter(linkTo);
}

function links({ linkTo }, names) {
  return names.map((name) => `[${code(name)}](${linkTo(name)})`).join(', ');
}
