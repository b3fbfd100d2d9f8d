import type { ParticipantStatus } from '../../client/public.ts';
import { shellWord } from '../../common/base/index.ts';

/** Connection options to add to the `quorate migrate` commands that messages suggest, so that they run as shown. */
export interface CommandTarget {
  readonly servers: string;
  readonly database: string;
  /** Options for the certificates, with their values. */
  readonly tls: readonly string[];
  /** Where the migrations are declared, if that is known. */
  readonly source?: string | undefined;
}

/** Returns a command of `quorate migrate` that can be pasted into a shell. */
export function migrateLine(
  words: readonly string[],
  namespace: string,
  { servers, database, tls, source = 'PATH' }: CommandTarget,
): string {
  const needsSource = words[0] === 'rerecord' && !words[1]?.includes('=');
  const line = ['quorate', 'migrate', ...words];
  if (needsSource) line.push('-m', source);
  line.push('-s', servers, '-d', database, ...tls);
  if (namespace !== 'app') line.push('-n', namespace);
  return line.map(shellWord).join(' ');
}

/**
 * Matches a `quorate migrate …` command suggested in a server message, so that connection options can be added. The
 * match includes the placeholder `-m PATH`, which `migrateLine` fills in.
 */
const COMMAND =
  /quorate migrate ((?:exclude|include|repair|rerecord|override|skip-dry-run|finalize|release) \S+?|[a-z-]+)(?: -m PATH)?(?=[,;:)\s]|\.\s|\.?$)/g;

/** Adds the connection options to each command in a message from the server. */
export function withTargetOptions(text: string, namespace: string, target: CommandTarget): string {
  return text.replaceAll(COMMAND, (_, words: string) =>
    migrateLine(words.split(' '), namespace, target),
  );
}

/** Names a running instance: by its address if that is known, otherwise by its kind and id. */
export function participantName({ id, kind, address }: ParticipantStatus): string {
  return address ?? `${kind} ${id}`;
}
