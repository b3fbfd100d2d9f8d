import type { NodeOptions } from '../app/index.ts';
import { type CommandInput, checkAddress, type Options, UsageError } from './command.ts';
import { contentOf } from './connection.ts';

export const HTTP_OPTIONS: Options = {
  '--http HOST:PORT':
    'serve libSQL clients (over HTTP and WebSocket), health checks, metrics and the dashboard at this address',
  '--http-token-file FILE':
    'file of access tokens, one per line; HTTP clients must then present a token',
  '--http-dashboard read|write|off':
    'whether the dashboard is read-only (the default), can also write, or is off; open it with quorate dashboard',
  '--http-consistency LEVEL': 'consistency of reads over HTTP: linearizable (default) or lease',
  '--http-database NAME': "database to use when a client's URL has no path; default: app",
  '--http-url URL': 'URL that reaches this particular node, for clients behind a load balancer',
};

/** Reads the --http options of `quorate start`. Throws UsageError, for example if the token file is unreadable. */
export function httpOf(input: CommandInput): NodeOptions['http'] {
  const address = input.text('http');
  if (address === undefined) {
    input.refuse(HTTP_OPTIONS, 'with --http');
    return undefined;
  }
  return {
    tokens: input.parsed('http-token-file', tokensOf),
    dashboard: input.choice('http-dashboard', ['read', 'write', 'off']),
    consistency: input.choice('http-consistency', ['linearizable', 'lease']),
    address: checkAddress(address, '--http'),
    database: input.text('http-database'),
    url: input.text('http-url'),
  };
}

/** Reads a file of access tokens, one token per line. Throws UsageError. */
export function tokensOf(file: string): readonly string[] {
  return parseTokens(contentOf(file, '--http-token-file'), file);
}

/** Returns the tokens in the content of a token file. Throws UsageError if there are none. */
export function parseTokens(text: string, file: string): readonly string[] {
  const tokens = text.split('\n').map((line) => line.trim());
  const found = tokens.filter((token) => token !== '');
  if (found.length === 0) throw new UsageError(`--http-token-file: ${file} contains no token`);
  return found;
}
