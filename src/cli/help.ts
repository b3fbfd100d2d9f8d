import { bareUnitNote, KINDS, type Options, type Quantity } from '../settings/index.ts';
import type { Command, OptionGroup } from './command.ts';
import { type Row, wrapExample, wrapTable, wrapText, wrapUsage } from './terminal/line-wrapping.ts';

export function mainHelp(commands: readonly Command[]): string {
  return joinSections([
    ['Quorate: SQLite, replicated inside your process.'],
    wrapUsage('quorate COMMAND [options]'),
    wrapTable(commands.map(({ name, summary }) => [name, summary])),
    ['quorate COMMAND --help explains a command. quorate --version prints the version.'],
  ]);
}

/** Returns the help of a command. Advanced options are listed only if `showsAll`, as for --help-all. */
export function commandHelp(command: Command, showsAll = false): string {
  const { name, summary, usage, description, actions, subcommands, examples } = command;
  const subcommandSections = (all: readonly Command[]): string[][] => [
    wrapTable(all.map((each) => [each.name, each.summary])),
    [`quorate ${name} ACTION --help explains an action.`],
  ];
  return joinSections([
    wrapUsage(usage),
    wrapText(description ?? `${summary[0].toUpperCase()}${summary.slice(1)}.`),
    ...(actions === undefined ? [] : [['actions:', ...wrapTable(actions)]]),
    ...(subcommands === undefined
      ? optionSections(command, showsAll)
      : subcommandSections(subcommands)),
    ...(examples === undefined ? [] : [['examples:', ...examples.flatMap(wrapExample)]]),
  ]);
}

function joinSections(sections: readonly (readonly string[])[]): string {
  return `${sections.map((lines) => lines.join('\n')).join('\n\n')}\n`;
}

const HELP_OPTION: Options = { '-h, --help': 'show this help' };

function optionSections({ options, groups }: Command, showsAll: boolean): string[][] {
  const shown: readonly OptionGroup[] =
    groups === undefined
      ? [{ heading: 'options', options: { ...options, ...HELP_OPTION } }]
      : [...groups.filter(({ isAdvanced }) => showsAll || !isAdvanced), helpGroup(groups)];
  const allRows = shown.flatMap((group) => optionRows(group.options));
  const tables = shown.map((group) => [
    `${group.heading}:`,
    ...wrapTable(optionRows(group.options), allRows),
  ]);
  const notes = unitNotes(shown.flatMap((group) => Object.values(group.options)));
  return notes.length === 0 ? tables : [...tables, notes];
}

function helpGroup(groups: readonly OptionGroup[]): OptionGroup {
  const advanced = groups.filter(({ isAdvanced }) => isAdvanced).map(({ heading }) => heading);
  const helpAll = advanced.length === 0 ? '' : `also list the options for ${advanced.join(', ')}`;
  return { heading: 'help', options: { ...HELP_OPTION, '--help-all': helpAll } };
}

/** Returns the options that the help lists, each with its explanation. */
export function optionRows(options: Options): Row[] {
  return Object.entries(options)
    .filter(([, help]) => help !== '')
    .map(([option, help]) => [
      option.startsWith('--') ? `    ${option}` : option,
      typeof help === 'string' ? help : `${help.help} (${bareUnitNote(help)})`,
    ]);
}

/** Explains the placeholders DURATION and SIZE, if an option has one. */
export function unitNotes(options: readonly (string | Quantity)[]): string[] {
  const used = options.flatMap((option) => (typeof option === 'string' ? [] : KINDS[option.kind]));
  return Object.values(KINDS)
    .filter((kind) => used.includes(kind))
    .map(({ placeholder, examples }) => `A ${placeholder} is a number with a unit: ${examples}.`);
}
