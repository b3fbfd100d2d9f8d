import { withTlsFlags } from '../../common/base/index.ts';
import type { CommandInput } from '../../settings/index.ts';

/** Adds this command's certificate options to the commands that a message suggests. A node cannot know those paths. */
export function withTlsOptions(message: string, input: CommandInput | undefined): string {
  return withTlsFlags(message, input?.words(['cert', 'key', 'ca']) ?? []);
}
