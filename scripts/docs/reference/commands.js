// commands.md, from the declarations that `--help-all` prints.
import { slug } from '../slug.js';
import { blocks, code, codeBlock, fromHelp, table } from './markdown.js';

/** An option is explained only once if at least this many commands have it with the same meaning. */
const COMMON_COMMANDS_MIN = 3;
const COMMON_TITLE = 'Common options';
/** The heading of a group that has no name of its own. */
const UNNAMED_GROUP = 'options';
/** The heading of the group whose options limits.md explains. */
const LIMITS_GROUP = 'limits';

export async function commandParts({ COMMANDS, optionRows, unitNotes }) {
  /** Returns a command with its full name, and with its options as rows of the help. */
  const described = (parent, command) => {
    const name = `${parent} ${command.name}`;
    const groups = command.groups ?? [{ heading: UNNAMED_GROUP, options: command.options }];
    return {
      ...command,
      name,
      groups: groups.map(({ heading, options }) => ({ heading, rows: optionRows(options) })),
      subcommands: command.subcommands?.map((each) => described(name, each)),
    };
  };
  const loaded = await Promise.all([...COMMANDS.values()].map((load) => load()));
  const commands = loaded.map((command) => described('quorate', command));
  const units = unitNotes(loaded.flatMap(({ options }) => Object.values(options)));
  const common = commonOptions(commands);
  return {
    Commands: blocks(
      units.join('\n'),
      overview(commands),
      `## ${COMMON_TITLE}`,
      helpTable('Option', [...common]),
      commands.map((command) => section(command, '##', common)),
    ),
  };
}

/** Returns the explanations of the common options, by option. */
function commonOptions(commands) {
  const rows = commands
    .flatMap((command) => command.subcommands ?? command)
    .flatMap(({ groups }) => groups.flatMap((group) => group.rows));
  const isCommon = ([option, help]) =>
    rows.filter((row) => row[0] === option && row[1] === help).length >= COMMON_COMMANDS_MIN;
  return new Map(rows.filter(isCommon));
}

function overview(commands) {
  return table(
    ['Command', 'Purpose'],
    commands.map(({ name, summary }) => [`[${code(name)}](#${slug(name)})`, fromHelp(summary)]),
  );
}

function section(command, level, common) {
  const { name, summary, usage, description, actions = [], groups, examples } = command;
  const { subcommands = [] } = command;
  return [
    `${level} ${name}`,
    codeBlock('text', usage),
    fromHelp(description ?? `${summary[0].toUpperCase()}${summary.slice(1)}.`),
    examples && codeBlock('sh', examples.join('\n')),
    helpTable('Action', actions),
    groups.map(({ heading, rows }) => [
      heading !== UNNAMED_GROUP && `${level}# Options: ${heading}`,
      heading === LIMITS_GROUP ? limitOptions(rows) : ownAndCommonOptions(rows, common),
    ]),
    overview(subcommands),
    subcommands.map((each) => section(each, `${level}#`, common)),
  ];
}

function ownAndCommonOptions(rows, common) {
  const isCommon = ([option, help]) => common.get(option) === help;
  const own = rows.filter((row) => !isCommon(row));
  const shared = rows.filter(isCommon);
  return [
    helpTable('Option', own),
    shared.length > 0 && `[${COMMON_TITLE}](#${slug(COMMON_TITLE)}): ${flagList(shared)}.`,
  ];
}

function limitOptions(rows) {
  return [
    'Each of these sets the [limit](limits.md) of the same name. A number without a unit is in the unit that ends the ' +
      'name: bytes, milliseconds, or pages of 4KiB.',
    `${flagList(rows)}.`,
  ];
}

function flagList(rows) {
  return rows.map(([option]) => code(option.match(/--[\w-]+/)[0])).join(', ');
}

function helpTable(heading, rows) {
  return table(
    [heading, 'Meaning'],
    rows.map(([term, help]) => [code(term.trim()), fromHelp(help)]),
  );
}
