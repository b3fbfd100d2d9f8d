import process from 'node:process';
import { type CommandInput, UsageError } from './command-input.ts';
import { contentOf, warnIfKeyIsWorldReadable } from './key-files.ts';

/** The TLS certificate options, shared by every command that listens or connects. */
export const TLS_OPTIONS = {
  '-c, --cert FILE': 'TLS certificate (PEM); needs --key',
  '-k, --key FILE': 'private key of the certificate (PEM)',
  '--ca FILE': 'trusted certificates and CAs (PEM); default: --cert',
};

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
      'TLS needs both --cert and --key, because this command authenticates with a certificate, and takes no token',
    );
  }
  // Warn of a world-readable key only on a terminal, because a script may parse stdout and stderr as one stream.
  if (process.stderr.isTTY) warnIfKeyIsWorldReadable(input);
  return {
    cert: pemIn(cert, '--cert'),
    key: pemIn(key, '--key'),
    ca: input.parsed('ca', pemIn),
  };
}

function pemIn(file: string, option: string): string {
  return contentOf(file, option, 'It must be in PEM format, not DER or PKCS #12');
}
