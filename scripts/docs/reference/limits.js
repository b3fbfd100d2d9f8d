// The tables of limits.md, from the values and comments of `LIMITS`.
import { code, fromComment, table } from './markdown.js';
import { bySection, docOf, nodesOfType, parseFile } from './source.js';

/** No request runs into the limits of this section, so only those that can be tuned are listed. */
const INTERNAL = 'Inside a node';
const HEADINGS = ['Name', 'Default', 'What it limits'];

export function limitParts({ LIMITS, FIXED_LIMITS, limitDefault }) {
  const file = parseFile('src/common/base/limits.ts');
  const isOption = ({ key }) => !(key.name in FIXED_LIMITS);
  const required = (node, what, text) => {
    if (!text) throw new Error(`${file.path}: ${node.key.name} needs ${what}`);
    return fromComment(text);
  };
  const row = (node) => {
    const { name } = node.key;
    const pages = name.endsWith('Pages') ? `${LIMITS[name]} pages = ` : '';
    const value = `${pages}${limitDefault(name)}${isOption(node) ? ', *option*' : ''}`;
    return [code(name), value, required(node, 'a doc comment', docOf(file, node).text)];
  };
  const rowWithEffect = (node) => [
    ...row(node),
    required(node, 'the tag @exceeded', docOf(file, node).tags('exceeded')[0]),
  ];
  return Object.fromEntries(
    bySection(file, nodesOfType('Property', file.statements)).map(([title, nodes]) => [
      title,
      title === INTERNAL
        ? table(HEADINGS, nodes.filter(isOption).map(row))
        : table([...HEADINGS, 'When it is exceeded'], nodes.map(rowWithEffect)),
    ]),
  );
}
