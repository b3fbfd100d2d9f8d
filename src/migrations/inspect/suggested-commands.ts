import type { ParticipantStatus } from '../../client/public.ts';
import { shellCommand } from '../../common/base/index.ts';

/** Connection options to add to the `quorate migrate` commands that messages suggest, so that they run as shown. */
export interface CommandTarget {
  readonly servers: string;
  readonly database: string;
  /** Options for the certificates and the token file, with their values. */
  readonly tls: readonly string[];
  /** Where the migrations are declared, if that is known. */
  readonly source?: string | undefined;
}

/** Returns a command of `quorate migrate` that can be pasted into a shell. */
export function migrateLine(
  words: readonly string[],
  namespace: string,
  target: CommandTarget,
): string {
  return completed(shellCommand`quorate migrate ${words}`, namespace, target);
}

function completed(
  command: string,
  namespace: string,
  { servers, database, tls, source = 'PATH' }: CommandTarget,
): string {
  const needsSource = command.startsWith('quorate migrate rerecord') && !command.includes('=');
  const options = needsSource ? ['-m', source] : [];
  options.push('-s', servers, '-d', database, ...tls);
  if (namespace !== 'app') options.push('-n', namespace);
  return `${command} ${shellCommand`${options}`}`;
}

/**
 * Matches a `quorate migrate …` command suggested in a server message, so that connection options can be added. The
 * match includes the placeholder `-m PATH`, which `completed` fills in. The argument may be quoted, and those of
 * `accept-order` end the message.
 */
const COMMAND =
  /(quorate migrate (?:accept-order .+$|(?:exclude|include|repair|rerecord|override|skip-dry-run|finalize|release) (?:(?:'[^']*'|\\')+|\S+?)|[a-z-]+))(?: -m PATH)?(?=[,;:)\s]|\.\s|\.?$)/g;

/** Adds the connection options to each command in a message from the server. */
export function withTargetOptions(text: string, namespace: string, target: CommandTarget): string {
  return text.replaceAll(COMMAND, (_, command: string) => completed(command, namespace, target));
}

/** Names a running instance: by its address if that is known, otherwise by its kind and id. */
export function participantName({ id, kind, address }: ParticipantStatus): string {
  return address ?? `${kind} ${id}`;
}
