import { readFileSync, statSync } from 'node:fs';
import process from 'node:process';
import { type ConnectOptions, connect } from '../app/index.ts';
import { messageOf, printable, settingsText, shellCommand } from '../common/base/index.ts';
import type { ClusterDatabase } from '../migrations/index.ts';
import { addressList, type CommandInput, UsageError } from './command.ts';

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

export const KEY_FILE_OPTION = {
  '--key-file FILE':
    'file with the key of an encrypted data directory (64 hexadecimal digits), and any older keys on the following lines',
};

export const BACKUP_KEY_OPTION = {
  '--backup-key-file FILE':
    'file with the key of encrypted backups, in the format of --key-file; preferably not the same key',
};

type KeyOption = 'key-file' | 'backup-key-file';

/** Returns the content of a key file. Throws UsageError. */
export function keyFileOf(input: CommandInput, option: KeyOption = 'key-file'): string | undefined {
  warnIfKeyIsWorldReadable(input, option);
  return input.parsed(option, contentOf);
}

/** Warns if the key file is world-readable, since the key gives full access to the cluster or its data. */
export function warnIfKeyIsWorldReadable(
  input: CommandInput,
  option: 'key' | KeyOption = 'key',
): void {
  const key = input.text(option);
  if (key === undefined || process.platform === 'win32') return;
  const mode = statSync(key, { throwIfNoEntry: false })?.mode ?? 0;
  if ((mode & 0o004) === 0) return;
  const file = printable(key);
  const access = option === 'key' ? 'read and change all data in the cluster' : 'decrypt your data';
  console.error(
    `quorate: every user on this host can read the key file ${file}, and can use it to ${access}. To restrict access, run: ${shellCommand`chmod o-r ${file}`}`,
  );
}

/** Returns the text of a file that an option names. Throws UsageError. */
export function contentOf(file: string, option: string): string {
  try {
    return settingsText(readFileSync(file));
  } catch (error) {
    throw new UsageError(`${option}: cannot read ${file}: ${messageOf(error)}`);
  }
}
