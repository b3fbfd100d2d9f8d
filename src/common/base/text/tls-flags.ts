import { shellCommand } from './shell-command.ts';

const CERTIFICATE = ['--cert', 'CERT-FILE', '--key', 'TLS-KEY-FILE'];
const CA = ['--ca', 'CA-FILE'];

/**
 * Matches a suggested command that connects to a cluster, up to its addresses, and any placeholders after them. Those of
 * `migrate` are completed elsewhere.
 */
const CONNECTING =
  /(\bquorate (?:cancel|cluster|restore|shell|status)\b[^"\n]*? -s (?:'[^']*'|[\w.:,-]*\d|OTHER-MEMBER))(?: --cert CERT-FILE --key TLS-KEY-FILE(?: --ca CA-FILE)?)?/g;

/** Returns the flags with which a command reaches a node. A node has only the contents of the files, not their paths. */
export function tlsPlaceholders(tls: { readonly ca?: unknown } | undefined): readonly string[] {
  if (tls === undefined) return [];
  return tls.ca === undefined ? CERTIFICATE : [...CERTIFICATE, ...CA];
}

/** Gives `flags` to the commands that a message suggests, in place of their placeholders if they have any. */
export function withTlsFlags(message: string, flags: readonly string[]): string {
  if (flags.length === 0) return message;
  return message.replaceAll(CONNECTING, (_, command) => `${command} ${shellCommand`${flags}`}`);
}
