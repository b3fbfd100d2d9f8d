import { shellCommand, tlsPlaceholders, withTlsFlags } from '../../common/base/index.ts';
import type { CommandInput } from '../../settings/index.ts';

/** Adds this command's certificate options to the commands that a message suggests. A node cannot know those paths. */
export function withTlsOptions(message: string, input: CommandInput | undefined): string {
  return input === undefined ? message : withTlsFlags(message, tlsFlags(input));
}

/** Returns another command that reaches the same cluster. */
export function commandLine(input: CommandInput, name: string, args: readonly string[]): string {
  return shellCommand`quorate ${name.split(' ')} ${input.words(['servers'])} ${tlsFlags(input)} ${args}`;
}

/** The suggested commands need a certificate, which the user of a token has to fill in. */
function tlsFlags(input: CommandInput): string[] {
  const hasToken = input.has('ca') && !input.has('cert');
  return [...(hasToken ? tlsPlaceholders({}) : []), ...input.words(['cert', 'key', 'ca'])];
}
