import type { Command } from '../../../src/cli/command.ts';
import { COMMANDS } from '../../../src/cli/main.ts';

/** Returns every command and subcommand, with the words that select it, such as `migrate up`. */
export async function allCommands(): Promise<(readonly [path: string, command: Command])[]> {
  const commands = await Promise.all([...COMMANDS.values()].map((load) => load()));
  return commands.flatMap((command) => [
    [command.name, command] as const,
    ...(command.subcommands ?? []).map((each) => [`${command.name} ${each.name}`, each] as const),
  ]);
}
