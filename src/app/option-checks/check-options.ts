import { isAbsolute, relative, resolve, sep } from 'node:path';
import { systemTemporaryRoot } from '../../backups/index.ts';
import {
  type ConfiguredBy,
  isLoopback,
  LIMITS,
  type Naming,
  parseAddress,
  QuorateError,
  sameAddress,
  type Terms,
  termsOf,
} from '../../common/base/index.ts';
import { parseFileKeys } from '../../common/platform/index.ts';
import { timersOf } from '../../core/node/index.ts';
import { checkReachable } from '../../host/index.ts';
import type { HttpOptions } from '../../http/public.ts';
import { hasReadableBackups } from '../node-options/declarations.ts';
import { namingFor } from '../node-options/naming.ts';
import type { AnyNodeOptions, BackupSchedule, StartOptions } from '../options.ts';
import { checkOptionTypes } from './option-rules.ts';
import { checkReplicaOptions } from './replica-rules.ts';
import { refuseUnexpandedPath } from './unexpanded-path.ts';

/** Default address of a temporary node, and of a replica until it knows its own. With port 0, the operating system chooses a free port. */
export const ANY_PORT = '127.0.0.1:0';

/**
 * Returns complete options. Throws QuorateError INVALID_ARGUMENT, BAD_ADDRESS, INSECURE or OPTIONS for options with
 * which no node can run.
 */
export function checkedOptions(
  given: AnyNodeOptions,
  configuredBy: ConfiguredBy = 'flags',
): StartOptions {
  const naming = namingFor(configuredBy);
  checkOptionTypes(given);
  const options = withDefaults(given, naming);
  const terms = termsOf(options);
  if (!(options.temporary || options.replica) || options.address !== ANY_PORT)
    checkReachable(options.address, 'address');
  for (const address of options.join ?? []) checkReachable(address, 'join');
  if (options.replica) checkReplicaOptions(options);
  checkExposure(options);
  if (options.acceptTokens === true && options.tls === undefined) {
    throw new QuorateError(
      'OPTIONS',
      `${terms.option('acceptTokens', '--accept-tokens')} needs ${terms.option('tls', '--cert', '--key')}: without TLS, a client that sends no token has full access`,
    );
  }
  for (const key of [options.encryptionKey, options.backup?.encryptionKey]) {
    if (key !== undefined) parseFileKeys(key);
  }
  if (options.encrypt === true && options.encryptionKey === undefined) {
    throw new QuorateError(
      'OPTIONS',
      `${terms.option('encrypt', '--encrypt')} needs ${terms.option('encryptionKey', '--key-file')}`,
    );
  }
  if (hasReadableBackups(options) && options.unencrypted !== true) {
    throw new QuorateError(
      'OPTIONS',
      `this node encrypts its data, but would write unencrypted backups of it. Pass ${terms.option('backup.encryptionKey', '--backup-key-file')}, or ${terms.option('unencrypted', '--unencrypted')} if that is intended, as with a bucket that encrypts its objects`,
    );
  }
  if (options.http !== undefined) checkHttp(options.http, options);
  if (!options.temporary) refuseUnexpandedPath(options.dir, terms.option('dir', '--dir'));
  if (options.backup !== undefined) checkBackup(options.backup, options.dir, terms);
  const { electionTimeoutMs: election, heartbeatMs: heartbeat } = timersOf(options);
  if (heartbeat * 2 > election) {
    throw new QuorateError(
      'OPTIONS',
      `the election timeout (${election} ms) must be at least twice the heartbeat (${heartbeat} ms)`,
    );
  }
  if (election < LIMITS.electionTimeoutMinMs) {
    throw new QuorateError(
      'OPTIONS',
      `the election timeout must be ${LIMITS.electionTimeoutMinMs} ms or more, not ${election}: a shorter timeout could expire while the leader still holds its read lease`,
    );
  }
  const { readers = 2 } = options;
  if (readers > 16) {
    throw new QuorateError(
      'OPTIONS',
      `readers must be a whole number from 1 to 16, not ${readers}`,
    );
  }
  return options;
}

/** Throws INSECURE if the node's port would be open to other hosts without TLS. */
export function checkExposure(options: StartOptions): void {
  const { address, bind = address, tls, insecure } = options;
  const terms = termsOf(options);
  const { host } = parseAddress(bind);
  if (isLoopback(host) || tls !== undefined || insecure === true) return;
  throw new QuorateError(
    'INSECURE',
    `${host} is not a loopback address, and without TLS anyone who can reach the port could read and write all data. ` +
      `Pass ${terms.option('tls', '--cert', '--key')}, or ${terms.option('insecure', '--insecure')} on a network that you trust`,
  );
}

function withDefaults(given: AnyNodeOptions, naming: Naming): StartOptions {
  const { address = ANY_PORT } = given;
  if (given.temporary === true) return { ...given, naming, dir: 'memory', address, threads: false };
  const options = withPeers({
    ...given,
    naming,
    address,
    dir: given.dir ?? systemTemporaryRoot(),
  });
  // A replica never bootstraps a cluster, and always encrypts its files.
  return given.replica ? { ...options, peers: undefined, encrypt: undefined } : options;
}

/** Checks the option `peers`. The peers are also the nodes to join, so the result lists them in `join` too. */
function withPeers(options: StartOptions): StartOptions {
  const { peers, join, id, start = 'auto' } = options;
  if (peers === undefined) return options;
  const terms = termsOf(options);
  const refuse = (why: string): QuorateError =>
    new QuorateError('OPTIONS', `${terms.option('peers', '--peers')} ${why}`);
  if (join !== undefined || start !== 'auto') {
    throw refuse(
      `replaces ${terms.option('join', '--join')} and ${terms.option('start', '--start')}: remove those options`,
    );
  }
  if (id !== undefined) {
    throw refuse(
      `cannot be combined with ${terms.option('id', '--id')}, since a node that loses its disk needs a new id`,
    );
  }
  if (peers.length === 0) throw refuse('is empty: list the addresses of all nodes');
  for (const [i, peer] of peers.entries()) {
    checkReachable(peer, 'peers');
    if (peers.slice(0, i).some((each) => sameAddress(each, peer)))
      throw refuse(`lists ${peer} twice`);
  }
  return { ...options, join: peers };
}

function checkHttp(http: HttpOptions, options: StartOptions): void {
  const { tls, insecure } = options;
  const terms = termsOf(options);
  const { host } = parseAddress(http.address);
  if (isLoopback(host) || tls !== undefined || http.tokens !== undefined || insecure === true) {
    return;
  }
  throw new QuorateError(
    'INSECURE',
    `the HTTP host ${host} is not a loopback address, so anyone who can reach the port could read and write all data. Pass ` +
      `${terms.option('http.tokens', '--http-token-file')} or ${terms.option('tls', '--cert', '--key')}, or ${terms.option('insecure', '--insecure')} on a network that you trust`,
  );
}

/** Refuses a backup directory inside the data directory, since the backups would be lost together with the data. */
function checkBackup({ to }: BackupSchedule, dir: string, terms: Terms): void {
  if (/^s3:/i.test(to)) return;
  refuseUnexpandedPath(to, terms.option('backup.to', '--backup-to'));
  const path = relative(resolve(dir), resolve(to));
  if (path.split(sep)[0] === '..' || isAbsolute(path)) return;
  throw new QuorateError(
    'OPTIONS',
    `backups cannot be stored inside the data directory ${dir}, because they would be lost together with the data. Choose a directory on another disk`,
  );
}

/** Throws INSECURE if backups would cross a network where others can read them. */
export function refuseCleartext({ protocol, hostname }: URL, terms: Terms, insecure = false): void {
  const host = hostname.replace(/^\[|\]$/g, '');
  if (protocol === 'https:' || isLoopback(host) || insecure) return;
  throw new QuorateError(
    'INSECURE',
    `backups would be sent to ${host} over unencrypted HTTP: use an https endpoint, or pass ${terms.option('insecure', '--insecure')} on a network that you trust`,
  );
}
