import { parseArgs } from 'node:util';
import { type Command, parseConfig, UsageError } from './command.ts';

/**
 * Returns the command of a group, and its arguments. The first argument that is no option names the command, wherever
 * it is. Returns the group itself if there is none. Throws UsageError for an unknown command.
 */
export function chosen(command: Command, args: readonly string[]): [Command, readonly string[]] {
  if (command.subcommands === undefined) return [command, args];
  const subcommands = [...command.subcommands, ...(command.unseen ?? [])];
  // This only separates values of options from the name of a command. The command itself reports mistakes.
  const options = Object.fromEntries(
    subcommands.flatMap((each) => Object.entries(parseConfig(each.options))),
  );
  const { tokens } = parseArgs({ args: [...args], options, strict: false, tokens: true });
  const word = tokens.find((token) => token.kind === 'positional');
  if (word === undefined) {
    const help = tokens.some((token) => token.kind === 'option' && token.name === 'help');
    return [command, help ? ['--help'] : []];
  }
  const found = subcommands.find(({ name }) => name === word.value);
  if (found === undefined) {
    throw new UsageError(
      `there is no "${command.name} ${word.value}": say what to do, quorate ${command.name} --help lists it`,
    );
  }
  return [found, args.toSpliced(word.index, 1)];
}

/** Returns a command that only contains others. */
export function commandGroup(group: Omit<Command, 'usage' | 'options' | 'run'>): Command {
  const { name } = group;
  return {
    ...group,
    usage: `quorate ${name} ACTION [options]`,
    options: {},
    run: () => Promise.reject(new UsageError(`say what to do: quorate ${name} --help lists it`)),
  };
}
