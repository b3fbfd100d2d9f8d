import { shellCommand } from '../../common/base/index.ts';
import type { CommandInput } from '../../settings/index.ts';

/** Matches a suggested command that connects to a cluster, up to its addresses. Those of `migrate` are complete. */
const CONNECTING =
  /\bquorate (?:cancel|cluster|restore|shell|status)\b[^"\n]*? -s (?:'[^']*'|[\w.:,-]*\d)/g;

/** Adds this command's certificate options to the commands that a message suggests. A node cannot know those paths. */
export function withTlsOptions(message: string, input: CommandInput | undefined): string {
  const options = input?.words(['cert', 'key', 'ca']) ?? [];
  if (options.length === 0) return message;
  return message.replaceAll(CONNECTING, (command) => `${command} ${shellCommand`${options}`}`);
}
