import { parseArgs } from 'node:util';
import { parseConfig, UsageError } from '../settings/index.ts';
import type { Command } from './command.ts';

/**
 * Picks the subcommand of a group, and returns it with its arguments. The first positional argument names it, even
 * after options. Returns the group itself if there is no such argument. Throws UsageError for an unknown name.
 */
export function selectSubcommand(
  command: Command,
  args: readonly string[],
): [Command, readonly string[]] {
  const { subcommands } = command;
  if (subcommands === undefined) return [command, args];
  // Parse leniently, only to tell option values from the subcommand's name. The subcommand reports mistakes later.
  const options = Object.fromEntries(
    subcommands.flatMap((each) => Object.entries(parseConfig(each.options))),
  );
  const { tokens } = parseArgs({ args: [...args], options, strict: false, tokens: true });
  const word = tokens.find((token) => token.kind === 'positional');
  if (word === undefined) {
    const help = tokens.some(
      (token) => token.kind === 'option' && ['help', 'help-all'].includes(token.name),
    );
    return [command, help ? ['--help'] : []];
  }
  const found = subcommands.find(({ name }) => name === word.value);
  if (found === undefined) {
    const remedy = `quorate ${command.name} --help lists the actions`;
    throw new UsageError(`there is no command "${command.name} ${word.value}"; ${remedy}`);
  }
  return [found, args.toSpliced(word.index, 1)];
}

/** Builds a command group, such as `quorate migrate`, which does nothing but hold subcommands. */
export function commandGroup(group: Omit<Command, 'usage' | 'options' | 'run'>): Command {
  const { name } = group;
  return {
    ...group,
    usage: `quorate ${name} ACTION [options]`,
    options: {},
    run: () =>
      Promise.reject(new UsageError(`specify an action; quorate ${name} --help lists the actions`)),
  };
}
