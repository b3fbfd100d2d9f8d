import { parseArgs } from 'node:util';
import { isError, nearest } from '../common/base/index.ts';
import { CommandInput, type Options, parseConfig, UsageError } from '../settings/index.ts';
import type { Row } from './terminal/line-wrapping.ts';

/** Options that the help lists under one heading. */
export interface OptionGroup {
  readonly heading: string;
  readonly options: Options;
  /** If set, only --help-all lists the group. */
  readonly isAdvanced?: boolean;
}

/** Returns the `options` and `groups` of a command whose help lists its options under headings. */
export function groupedOptions(
  groups: readonly OptionGroup[],
): Pick<Command, 'options' | 'groups'> {
  const options = Object.fromEntries(groups.flatMap((group) => Object.entries(group.options)));
  return { options, groups };
}

export interface Command {
  readonly name: string;
  readonly summary: string;
  /** One line for each form of the command. */
  readonly usage: string;
  /** The help wraps this text. An empty line separates paragraphs, and any other line break counts as a space. */
  readonly description?: string;
  /** The actions of a command that handles them itself instead of having `subcommands`. */
  readonly actions?: readonly Row[];
  readonly options: Options;
  /** Set by `groupedOptions`. */
  readonly groups?: readonly OptionGroup[];
  /** Maximum number of positional arguments. If unset, the command checks its arguments itself. */
  readonly maxArguments?: number;
  readonly examples?: readonly string[];
  /** Set for a command group, such as `quorate migrate`. A group has no options of its own. */
  readonly subcommands?: readonly Command[];
  run(input: CommandInput): Promise<number>;
}

/** Splits arguments by the command's options. Throws UsageError for unknown or incomplete ones. */
export function parseCommand(
  command: Pick<Command, 'options'>,
  args: readonly string[],
): CommandInput {
  const options = parseConfig(command.options);
  try {
    const { values, positionals } = parseArgs({ args: [...args], options, allowPositionals: true });
    return new CommandInput(values, positionals, command.options);
  } catch (error) {
    throw new UsageError(parseFailure(error, Object.keys(options)));
  }
}

/**
 * Returns the message for an error of Node's `parseArgs`. The message for an unknown option is shortened and gets a
 * hint, because Node's text mostly explains the rare case of arguments that begin with a dash.
 */
function parseFailure(error: unknown, names: readonly string[]): string {
  if (!isError(error)) return String(error);
  const [prefix, name] = /^Unknown option '(-[^']*)'/.exec(error.message) ?? [];
  if (prefix === undefined || name === undefined) return error.message;
  const flags = names.map((known) => `--${known}`);
  const near = nearest(name, flags);
  return near === undefined
    ? `${prefix}; --help lists the options`
    : `${prefix}; did you mean ${near}?`;
}
