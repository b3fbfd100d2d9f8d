// The tables of errors.md, from the comments in the type `KnownErrorCode`.
import { code, fromComment, table } from './markdown.js';
import { bySection, nodesOfType, parseComment, parseFile } from './source.js';

const COMMENT = '  // ';

export function errorParts() {
  const file = parseFile('src/common/base/errors/error-codes.ts');
  const sections = bySection(file, nodesOfType('TSLiteralType', file.statements));
  return Object.fromEntries(sections.map(([title, nodes]) => [title, errorTable(file, nodes)]));
}

function errorTable(file, nodes) {
  const entries = new Map();
  for (const node of nodes) {
    const name = node.literal.value;
    const { text, tags } = commentAbove(file, node);
    const shared = entries.get(tags('see')[0]);
    if (text !== '') entries.set(name, { names: [name], text, status: tags('status')[0] });
    else if (shared !== undefined) shared.names.push(name);
    // SQLite's own documentation explains those of its codes that have no special meaning here.
    else if (!name.startsWith('SQLITE_'))
      throw new Error(`${file.path}: ${name} needs a comment with its cause and remedy`);
  }
  const hasStatus = [...entries.values()].some(({ status }) => status !== undefined);
  const row = (names, status, text) => (hasStatus ? [names, status, text] : [names, text]);
  return table(
    row('Code', 'Status', 'Cause and remedy'),
    [...entries.values()].map(({ names, status = '–', text }) =>
      row(names.map(code).join(', '), status, fromComment(text)),
    ),
  );
}

/** Editors show no doc comments for the members of a union, so the codes have line comments. */
function commentAbove(file, node) {
  const lines = file.text.slice(0, node.start).split('\n').slice(0, -1);
  const first = lines.findLastIndex((line) => !line.startsWith(COMMENT)) + 1;
  return parseComment(lines.slice(first).join('\n').replaceAll(COMMENT, ''));
}
