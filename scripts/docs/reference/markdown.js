// Writes the Markdown of the reference.

import { posix } from 'node:path';
import { slug } from '../slug.js';

export const FOLDER = 'docs/reference';
/** Matches a generated part of a page, with its markers. */
export const GENERATED_PART =
  /^(<!-- generated: (.+) -->)\n[\s\S]*?^(<!-- end of generated part -->)/gm;
/** Matches a path in the manual, with the bracket before it if it is already the target of a link. */
const PAGE = /(\]\()?\b(docs\/[\w/-]+\.md)(#[\w-]+)?/g;

/** Returns a page in which each generated part is replaced by the text that `parts` has under its name. */
export function withParts(path, page, parts) {
  const marked = [...page.matchAll(GENERATED_PART)].map(([, , name]) => name);
  const names = Object.keys(parts);
  if (marked.toSorted().join() !== names.toSorted().join())
    throw new Error(`${path} must have the markers of these generated parts: ${names.join('; ')}`);
  return page.replaceAll(GENERATED_PART, (_, start, name, end) => blocks(start, parts[name], end));
}

/** Joins paragraphs, which may be nested in lists. Empty ones are left out. */
export function blocks(...paragraphs) {
  return paragraphs.flat(Infinity).filter(Boolean).join('\n\n');
}

export function code(text) {
  return text.includes('`') ? `\`\` ${text} \`\`` : `\`${text}\``;
}

export function codeBlock(language, text) {
  return `\`\`\`${language}\n${text}\n\`\`\``;
}

export function table(headings, rows) {
  if (rows.length === 0) return '';
  const cell = (text) => text.replaceAll('\n', ' ').replaceAll('|', '\\|');
  const line = (cells) => `| ${cells.map(cell).join(' | ')} |`;
  return [line(headings), `${'|---'.repeat(headings.length)}|`, ...rows.map(line)].join('\n');
}

/** Converts a doc comment, which is Markdown whose paths begin at the root of the repository. */
export function fromComment(text) {
  return outsideCode(text, (prose) =>
    prose.replaceAll('<', '\\<').replaceAll(PAGE, (found, bracket, path, anchor = '') => {
      const target = posix.relative(`/${FOLDER}`, `/${path}`) + anchor;
      return bracket ? `](${target}` : `[${found}](${target})`;
    }),
  );
}

/** Converts a help text, which has no markup. */
export function fromHelp(text) {
  const flagOrUrl = /(?<![\w-])--?[a-z][\w-]*|\b\w+:\/\/\S*[\w/]/gi;
  const marked = outsideCode(text, (prose) => prose.replaceAll(flagOrUrl, code));
  return fromComment(outsideCode(marked, (prose) => prose.replaceAll(/[*\\]|\b_/g, '\\$&')));
}

function outsideCode(text, change) {
  return text
    .split(/(``.*?``|`[^`]*`)/)
    .map((part, at) => (at % 2 === 0 ? change(part) : part))
    .join('');
}

/** A shorter text takes less time to read again than a link takes to follow. */
const REPEATED_CHARACTERS_MAX = 80;

/** Returns a function that passes on a text in the first section that has it, and gives a link to that section in others. */
export function firstMentions() {
  const sections = new Map();
  return (text, section) => {
    if (text.length <= REPEATED_CHARACTERS_MAX) return text;
    if (!sections.has(text)) sections.set(text, section);
    const first = sections.get(text);
    return first === section ? text : `See [${code(first)}](#${slug(first)}).`;
  };
}
