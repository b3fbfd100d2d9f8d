// commands.md, from the declarations that `--help-all` prints.
import { slug } from '../slug.js';
import { blocks, code, codeBlock, fromHelp, table } from './markdown.js';

export async function commandParts({ COMMANDS, optionRows, unitNotes }) {
  /** Returns a command with its full name, and with its options as rows of the help. */
  const described = (parent, command) => {
    const name = `${parent} ${command.name}`;
    const groups = command.groups ?? [{ options: command.options }];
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
  return { Commands: blocks(units.join('\n'), commandList(commands, '##', 'Common options')) };
}

/** Options that most of the commands have are explained once, under `commonTitle`. */
function commandList(commands, level, commonTitle) {
  const rows = commands.flatMap(({ groups }) => groups.flatMap((group) => group.rows));
  const isCommon = ([option, help]) =>
    rows.filter((row) => row[0] === option && row[1] === help).length > commands.length / 2;
  const common = [...new Map(rows.filter(isCommon))];
  const optionGroup = ({ heading, rows: own }) => {
    const flags = own.filter(isCommon).map(([option]) => code(option.match(/--[\w-]+/)[0]));
    return [
      heading && `${level}# Options: ${heading}`,
      helpTable(
        'Option',
        own.filter((row) => !isCommon(row)),
      ),
      flags.length > 0 && `[Common options](#${slug(commonTitle)}): ${flags.join(', ')}.`,
    ];
  };
  const section = ({
    name,
    summary,
    usage,
    description,
    actions = [],
    groups,
    examples,
    subcommands,
  }) => [
    `${level} ${name}`,
    codeBlock('text', usage),
    fromHelp(description ?? `${summary[0].toUpperCase()}${summary.slice(1)}.`),
    examples && codeBlock('sh', examples.join('\n')),
    helpTable('Action', actions),
    groups.map(optionGroup),
    subcommands && commandList(subcommands, `${level}#`, `Common options of ${name}`),
  ];
  const overview = commands.map(({ name, summary }) => [
    `[${code(name)}](#${slug(name)})`,
    fromHelp(summary),
  ]);
  return [
    table(['Command', 'Purpose'], overview),
    common.length > 0 && [`${level} ${commonTitle}`, helpTable('Option', common)],
    commands.map(section),
  ];
}

function helpTable(heading, rows) {
  return table(
    [heading, 'Meaning'],
    rows.map(([term, help]) => [code(term.trim()), fromHelp(help)]),
  );
}
