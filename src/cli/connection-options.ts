import process from 'node:process';
import { type ConnectOptions, connect } from '../app/index.ts';
import type { Cluster } from '../client/index.ts';
import type { ClusterDatabase } from '../migrations/index.ts';
import {
  addressList,
  type CommandInput,
  checkTokenPath,
  clientTokenIn,
  contentOf,
  DEFAULT_ADDRESS,
  TLS_OPTIONS,
  tlsOf,
  UsageError,
} from '../settings/index.ts';
import { withWaitingNotice } from './terminal/waiting-notice.ts';

export const CONNECTION_OPTIONS = {
  '-s, --servers HOST:PORT,…':
    'addresses of one or more cluster members; default: the node that runs on ./quorate-data',
  ...TLS_OPTIONS,
};

/** The options of commands that an application's token may run. The others need a certificate. */
export const TOKEN_CONNECTION_OPTIONS = {
  ...CONNECTION_OPTIONS,
  '--token-file FILE':
    'file with an access token, in place of --cert and --key; needs --ca. Default: the token in QUORATE_TOKEN',
};

export type Connection = Pick<ConnectOptions, 'servers' | 'tls' | 'token'>;

/** Reads --servers, the TLS options and the token from the command line. Throws UsageError. */
export function connectionOf(input: CommandInput): Connection {
  return { servers: addressList(input.required('servers'), '--servers'), ...credentialsOf(input) };
}

/**
 * Like `connectionOf`, but --servers defaults to `local`, or the address of a plain `quorate start`. That may be the
 * wrong cluster, so use this only for commands that are read-only by default, such as `status` and `shell`.
 */
export function connectionOrLocal(input: CommandInput, local?: string): Connection {
  if (input.has('servers')) return connectionOf(input);
  return { servers: [local ?? DEFAULT_ADDRESS], ...credentialsOf(input) };
}

function credentialsOf(input: CommandInput): Omit<Connection, 'servers'> {
  if (!input.accepts('token-file')) return { tls: tlsOf(input) };
  const hasCertificate = input.has('cert') || input.has('key');
  // An operator who passes a certificate means to use it, even in the environment of an application.
  const token =
    input.parsed('token-file', tokenInFile) ?? (hasCertificate ? undefined : tokenInEnvironment());
  if (hasCertificate) return { token, tls: tlsOf(input) };
  const ca = input.parsed('ca', contentOf);
  if (token !== undefined && ca !== undefined) return { token, tls: { ca } };
  if (token === undefined && ca === undefined) return {};
  throw new UsageError(
    token === undefined
      ? '--ca needs a token (QUORATE_TOKEN or --token-file), or both --cert and --key'
      : "a token (QUORATE_TOKEN or --token-file) is never sent without TLS: pass the cluster's certificate or its CA with --ca",
  );
}

function tokenInFile(file: string, option: string): string {
  return clientTokenIn(contentOf(checkTokenPath(file, option), option), `${option}: ${file}`);
}

function tokenInEnvironment(): string | undefined {
  const text = process.env.QUORATE_TOKEN;
  return text?.trim() ? clientTokenIn(text, 'QUORATE_TOKEN') : undefined;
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

/** Calls `run` with the cluster's administration, and tells the user if the servers are slow to answer. */
export function withCluster<T>(
  connection: Connection,
  run: (cluster: Cluster) => Promise<T>,
): Promise<T> {
  return withDatabase({ ...connection, database: 'main' }, ({ cluster }) =>
    withWaitingNotice(connection.servers, () => run(cluster)),
  );
}
