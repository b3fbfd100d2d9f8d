// Checks each `quorate …` command in a string of the sources against the parser of the command line: its name, its
// subcommand or action, and its flags. Arguments are not checked, since prose may follow a command.
import { globSync, readFileSync } from 'node:fs';
import { join, sep } from 'node:path';
import process from 'node:process';
import { parseCommand } from '../../src/cli/command.ts';
import { COMMANDS } from '../../src/cli/main.ts';
import { selectSubcommand } from '../../src/cli/subcommand.ts';
import { nodesOfType, parseFile, root } from '../docs/reference/source.js';

/** Stands for a part of a string that is only known at run time. */
const VALUE = 'VALUE';
/** Matches the words after `quorate`, up to the end of their clause or the next command. */
const COMMAND = /(?<![\w/.-])quorate (.*?)(?=[,;:.)](?:\s|$)|["`\n]|\bquorate |$)/g;
/** Matches the strings in which the word is the name of the package or the product. */
const NO_COMMAND = /^(?:package|as external|lists them|probe|unused name|is not a directory)\b/;
/** Tests, and the files in which the word begins a line of the log, or a key of the browser's storage. */
const SKIPPED = /\.test\.tsx?$|\/(?:logging|standard-error|tab-storage)\.ts$/;
/** The files that may compute the name of a command. Any other would escape this check. */
const COMPUTING = new Set([
  // These take it from the definition of the command.
  'src/cli/help.ts',
  'src/cli/subcommand.ts',
  'src/cli/migrate/decide.ts',
  // These get it as a list of words, which `listedCommands` finds.
  'src/cli/terminal/suggested-commands.ts',
  'src/common/migration-rules/waits.ts',
  'src/migrations/inspect/suggested-commands.ts',
]);
/** Matches the files in which a list that begins with a single word has the words after `quorate migrate`. */
const LISTING = /migration-rules\/waits\.ts$|migrations\/inspect\/verify(?:-history)?\.ts$/;

/** Returns the string that an expression gives, as far as it is written there; undefined if it is no string. */
function textOf(node) {
  if (node.type === 'Literal') return typeof node.value === 'string' ? node.value : undefined;
  if (node.type === 'JSXText') return node.value;
  if (node.type === 'TemplateLiteral') {
    const parts = node.expressions.map((each) => textOf(each) ?? VALUE);
    return node.quasis.map(({ value }, at) => value.cooked + (parts[at] ?? '')).join('');
  }
  if (node.type !== 'BinaryExpression' || node.operator !== '+') return undefined;
  return (textOf(node.left) ?? VALUE) + (textOf(node.right) ?? VALUE);
}

/** Returns the whole strings within a node. Those that are only a part of another one are left out. */
function textsIn(node, isPart = false) {
  if (typeof node !== 'object' || node === null) return [];
  const text = textOf(node);
  const hasParts = text !== undefined || (isPart && Array.isArray(node));
  const inner = Object.values(node).flatMap((child) => textsIn(child, hasParts));
  return text === undefined || isPart ? inner : [text, ...inner];
}

function descendants(type, node) {
  const found = nodesOfType(type, node);
  return [...found, ...found.flatMap((each) => descendants(type, Object.values(each)))];
}

/** Returns the commands that a file writes as lists of words. */
function listedCommands({ path, statements }) {
  const wordsOf = (node) => nodesOfType('Literal', node).map(({ value }) => value);
  const ofCalls = descendants('CallExpression', statements).flatMap(
    ({ callee, arguments: args }) => {
      if (callee.name === 'commandLine')
        return [[textOf(args[1]), ...wordsOf(args[2]).filter(isFlag)]];
      return callee.name === 'migrateLine' && args[0].elements
        ? [['migrate', ...wordsOf(args[0])]]
        : [];
    },
  );
  const lists = LISTING.test(path) ? descendants('ArrayExpression', statements) : [];
  const ofLists = lists
    .filter(({ elements: [first] }) => first?.type === 'Literal' && /^[a-z-]+$/.test(first.value))
    .map((list) => ['migrate', ...wordsOf(list)]);
  return [...ofCalls, ...ofLists].map((words) => words.join(' '));
}

function isFlag(word) {
  return /^--?[a-z]/.test(word);
}

/** Throws unless the parser knows the command and all its flags. */
async function check(line, mayCompute) {
  const [name, ...words] = line.split(/[\s[\]|()]+/).filter((word) => word !== '');
  if (['--help', '--version', 'COMMAND'].includes(name)) return;
  const group = await COMMANDS.get(name)?.();
  const hasActions = (group?.subcommands ?? group?.actions) !== undefined;
  if (name === VALUE || (hasActions && words[0] === VALUE)) {
    if (mayCompute) return;
    throw new Error('write out the name of the command, so that it can be checked');
  }
  if (group === undefined) throw new Error(`there is no command "${name}"`);
  const action = hasActions ? words.slice(0, 1).filter((word) => /^[a-z]/.test(word)) : [];
  const [command] = selectSubcommand(group, action);
  const actions = command.actions?.map(([usage]) => usage.split(' ')[0]) ?? action;
  if (!action.every((word) => actions.includes(word)))
    throw new Error(`there is no command "${name} ${action}"`);
  for (const flag of words.filter(isFlag)) parseCommand(command, [flag, VALUE]);
}

const paths = globSync('src/**/*.{ts,tsx}', { cwd: root })
  .map((path) => path.replaceAll(sep, '/'))
  .filter((path) => !SKIPPED.test(path))
  .filter(
    (path) =>
      LISTING.test(path) ||
      /quorate |commandLine|migrateLine/.test(readFileSync(join(root, path), 'utf8')),
  );
const errors = [];
let count = 0;
for (const path of paths) {
  const file = parseFile(path);
  const written = textsIn(file.statements)
    .flatMap((text) => [...text.matchAll(COMMAND)].map(([, line]) => line))
    .filter((line) => line !== '' && !NO_COMMAND.test(line));
  for (const line of [...written, ...listedCommands(file)]) {
    count++;
    await check(line, COMPUTING.has(path)).catch(({ message }) => {
      errors.push(`${path}: quorate ${line}: ${message}`);
    });
  }
}
if (count < 200) errors.push(`only ${count} commands found in src: the patterns are stale`);

for (const error of errors) console.error(error);
console.log(
  errors.length === 0 ? `commands: ok, ${count} in messages` : `commands: ${errors.length}`,
);
process.exit(errors.length === 0 ? 0 : 1);
