import process from 'node:process';
import { type ConnectOptions, connect } from '../app/index.ts';
import type { ClusterDatabase } from '../migrations/index.ts';
import {
  addressList,
  type CommandInput,
  contentOf,
  UsageError,
  warnIfKeyIsWorldReadable,
} from '../settings/index.ts';

/** The TLS certificate options, shared by every command that listens or connects. */
export const TLS_OPTIONS = {
  '-c, --cert FILE': 'TLS certificate (PEM); needs --key',
  '-k, --key FILE': 'private key of the certificate (PEM)',
  '--ca FILE': 'trusted certificates and CAs (PEM); default: --cert',
};

/** Address of `quorate start` without options, and of commands without --servers. */
export const DEFAULT_ADDRESS = '127.0.0.1:9001';

export const CONNECTION_OPTIONS = {
  '-s, --servers HOST:PORT,…': 'addresses of one or more cluster members',
  ...TLS_OPTIONS,
};

export type Connection = Pick<ConnectOptions, 'servers' | 'tls'>;

/** Reads --servers and the TLS options from the command line. Throws UsageError. */
export function connectionOf(input: CommandInput): Connection {
  return { servers: addressList(input.required('servers'), '--servers'), tls: tlsOf(input) };
}

/**
 * Like `connectionOf`, but --servers defaults to the address of a local `quorate start`. That may be the wrong cluster,
 * so use this only for commands that are read-only by default, such as `status` and `shell`.
 */
export function connectionOrLocal(input: CommandInput): Connection {
  if (input.has('servers')) return connectionOf(input);
  return { servers: [DEFAULT_ADDRESS], tls: tlsOf(input) };
}

/** Connects to a database, calls `run`, and closes the connection even if `run` throws. */
export async function withDatabase<T>(
  options: ConnectOptions,
  run: (database: ClusterDatabase) => Promise<T>,
): Promise<T> {
  const database = connect(options);
  try {
    return await run(database);
  } finally {
    await database.close();
  }
}

/** Contents of the files named by --cert, --key and --ca. */
export interface TlsFiles {
  readonly cert: string;
  readonly key: string;
  readonly ca: string | undefined;
}

/** Reads the files named by --cert, --key and --ca; undefined = no TLS. Throws UsageError, as for a missing file. */
export function tlsOf(input: CommandInput): TlsFiles | undefined {
  const [cert, key, ca] = [input.text('cert'), input.text('key'), input.text('ca')];
  if (cert === undefined && key === undefined && ca === undefined) return undefined;
  if (cert === undefined || key === undefined) {
    throw new UsageError(
      'TLS needs both --cert and --key, because nodes and clients authenticate with a certificate',
    );
  }
  // Warn of a world-readable key only on a terminal, because a script may parse stdout and stderr as one stream.
  if (process.stderr.isTTY) warnIfKeyIsWorldReadable(input);
  return {
    cert: contentOf(cert, '--cert'),
    key: contentOf(key, '--key'),
    ca: input.parsed('ca', contentOf),
  };
}
