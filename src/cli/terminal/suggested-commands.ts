import { tlsPlaceholders, withTlsFlags } from '../../common/base/index.ts';
import type { CommandInput } from '../../settings/index.ts';

/** Adds this command's certificate options to the commands that a message suggests. A node cannot know those paths. */
export function withTlsOptions(message: string, input: CommandInput | undefined): string {
  const flags = input?.words(['cert', 'key', 'ca']) ?? [];
  // The commands that a node suggests need a certificate, which the user of a token has to fill in.
  const hasToken = input?.has('ca') && !input.has('cert');
  return withTlsFlags(message, hasToken ? [...tlsPlaceholders({}), ...flags] : flags);
}
