import { valueLines } from '../common/base/index.ts';
import type { HttpOptions } from '../http/public.ts';
import { type CommandInput, checkAddress, type Options, UsageError } from './command-input.ts';
import { contentOf } from './key-files.ts';

const TOKEN = /^[!-~]+$/;
/**
 * A comment or heading in the syntax of another file format, which must not become a token that anybody can guess. A
 * random token may begin in the same way, but is longer: 16 bytes in base64 are 22 characters.
 */
const OTHER_COMMENT = /^(?=.{1,21}$)(?:\/[/*]|--|==|[;[])/;

export const HTTP_OPTIONS: Options = {
  '--http HOST:PORT':
    'serve libSQL clients (over HTTP and WebSocket), health checks, metrics and the dashboard at this address',
  '--http-token-file FILE':
    'file of access tokens, one per line, with # for comments; HTTP clients must then present a token',
  '--http-dashboard read|write|off':
    'whether the dashboard is read-only (the default), can also write, or is off; open it with quorate dashboard',
  '--http-consistency LEVEL': 'consistency of reads over HTTP: linearizable (default) or lease',
  '--http-database NAME':
    "database to use when a client's URL has no path; without it, @libsql/client must name one in an HTTP URL, and other clients use app",
  '--http-url URL': 'URL that reaches this particular node, for clients behind a load balancer',
};

/** Reads the --http options of `quorate start`. Throws UsageError, for example if the token file is unreadable. */
export function httpOf(input: CommandInput): HttpOptions | undefined {
  const address = input.text('http');
  if (address === undefined) {
    input.refuse(HTTP_OPTIONS, `with ${input.terms.setting('--http')}`);
    return undefined;
  }
  return {
    tokens: input.parsed('http-token-file', tokensOf),
    dashboard: input.choice('http-dashboard', ['read', 'write', 'off']),
    consistency: input.choice('http-consistency', ['linearizable', 'lease']),
    address: checkAddress(address, input.terms.setting('--http')),
    database: input.text('http-database'),
    url: input.text('http-url'),
  };
}

/** Reads a file of access tokens, one token per line. Throws UsageError. */
export function tokensOf(file: string, option: string): readonly string[] {
  return parseTokens(contentOf(file, option), file, option);
}

/** Returns the tokens in the content of a token file. Throws UsageError, which names a line but never quotes it. */
export function parseTokens(text: string, file: string, option: string): readonly string[] {
  const lines = valueLines(text);
  if (lines.length === 0) throw new UsageError(`${option}: ${file} contains no token`);
  return lines.map(({ line, value }) => {
    if (TOKEN.test(value) && !OTHER_COMMENT.test(value)) return value;
    throw new UsageError(
      `${option}: line ${line} of ${file} is not a token. Write one token per line, in printable ASCII characters without spaces, and begin a comment with #`,
    );
  });
}
