import { existsSync, readFileSync } from 'node:fs';
import { isIP } from 'node:net';
import {
  type ConnectionOptions,
  checkServerIdentity,
  getCACertificates,
  type PeerCertificate,
} from 'node:tls';
import { messageOf } from '../../../../common/base/index.ts';
import { UsageError } from '../../../../settings/index.ts';
import type { Address, ConnectionParameters } from './parameters.ts';
import { userFile } from './user-files.ts';

/** `no-verify` is how applications that use `pg` write `require`. */
const MODES = [
  'disable',
  'allow',
  'prefer',
  'require',
  'no-verify',
  'verify-ca',
  'verify-full',
] as const;
const VERSIONS = ['TLSv1', 'TLSv1.1', 'TLSv1.2', 'TLSv1.3'] as const;

/** One way to connect to a server. */
export interface Encryption {
  readonly tls: ConnectionOptions | false;
  /** Continues "the connection is". */
  readonly description: string;
}

const PLAIN: Encryption = { tls: false, description: 'not encrypted' };
const SOCKET: Encryption = { tls: false, description: 'not encrypted, and uses a Unix socket' };

/** Returns the ways that libpq would try, in their order. Throws UsageError. */
export function encryptionsFor(parameters: ConnectionParameters, address: Address): Encryption[] {
  const isSystem = parameters.get('sslrootcert') === 'system';
  const mode = parameters.choice('sslmode', MODES) ?? (isSystem ? 'verify-full' : 'prefer');
  // Anybody can get a certificate from a public CA.
  if (isSystem && mode !== 'verify-full')
    throw new UsageError('sslrootcert=system needs sslmode=verify-full');
  const mayBePlain = mode === 'disable' || mode === 'allow' || mode === 'prefer';
  if (mayBePlain && parameters.get('sslnegotiation') === 'direct')
    throw new UsageError('sslnegotiation=direct needs sslmode=require, verify-ca or verify-full');
  if (address.host.startsWith('/')) return [SOCKET];
  if (mode === 'disable') return [PLAIN];

  const root = isSystem ? undefined : tlsFile(parameters, 'sslrootcert', 'root.crt');
  if (root === undefined && mode === 'verify-ca')
    throw new UsageError(
      'sslmode=verify-ca needs the certificate of your CA: add sslrootcert=FILE',
    );
  const encrypted = withTls(parameters, address.name, root, mode === 'verify-full');
  if (mode === 'allow') return [PLAIN, encrypted];
  return mode === 'prefer' ? [encrypted, PLAIN] : [encrypted];
}

/** As in libpq, a root certificate is checked in every mode. */
function withTls(
  parameters: ConnectionParameters,
  name: string,
  root: Buffer | undefined,
  checksName: boolean,
): Encryption {
  const cert = tlsFile(parameters, 'sslcert', 'postgresql.crt');
  const key = cert && tlsFile(parameters, 'sslkey', 'postgresql.key');
  if (cert !== undefined && key === undefined)
    throw new UsageError(
      "sslcert is the client's certificate, and needs sslkey. For a CA, use sslrootcert",
    );
  const isVerified = checksName || root !== undefined;
  const tls: ConnectionOptions = {
    cert,
    key,
    passphrase: parameters.get('sslpassword'),
    ca: root ?? (checksName ? [...getCACertificates(), ...getCACertificates('system')] : []),
    crl: root && tlsFile(parameters, 'sslcrl', 'root.crl'),
    minVersion: parameters.choice('ssl_min_protocol_version', VERSIONS),
    maxVersion: parameters.choice('ssl_max_protocol_version', VERSIONS),
    servername: isIP(name) ? undefined : name,
    rejectUnauthorized: isVerified,
    checkServerIdentity: (_host, peer) => (checksName ? checkName(name, peer) : undefined),
  };
  if (checksName)
    return { tls, description: "encrypted, and the server's certificate and name are verified" };
  const description = isVerified
    ? "encrypted, and the server's certificate is verified, but not its name"
    : 'encrypted, but the server is not verified. To verify it, add sslmode=verify-full';
  return { tls, description };
}

/** Unlike Node, libpq accepts an IP address as the common name of a certificate that lists no addresses. */
function checkName(name: string, peer: PeerCertificate): Error | undefined {
  const isCommonName = peer.subject?.CN === name && !peer.subjectaltname?.includes('IP Address:');
  return isIP(name) && isCommonName ? undefined : checkServerIdentity(name, peer);
}

/** Reads the named file, or else the usual one if it exists. libpq also skips a named one, so that a typo turns a check off. */
function tlsFile(
  parameters: ConnectionParameters,
  keyword: 'sslrootcert' | 'sslcrl' | 'sslcert' | 'sslkey',
  usualName: string,
): Buffer | undefined {
  const named = parameters.get(keyword);
  const path = named ?? userFile(`.postgresql/${usualName}`, usualName);
  if (named === undefined && !existsSync(path)) return undefined;
  try {
    return readFileSync(path);
  } catch (error) {
    throw new UsageError(`cannot read the file of ${keyword}: ${messageOf(error)}`);
  }
}
