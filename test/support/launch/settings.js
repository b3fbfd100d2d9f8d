// The settings of a test's nodes and clients, drawn from its seed, so that each feature is tested with the others on.
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';

/**
 * The first six are options of nodes and clients. The test itself acts on the last three.
 * @typedef {object} Settings
 * @property {boolean} encryption Members encrypt their data directories.
 * @property {boolean} tls
 * @property {boolean} tokens Remote clients have an access token instead of a certificate. Only with `tls`.
 * @property {boolean} threads
 * @property {1 | 2} logFormat
 * @property {boolean} smallestMemory Nodes have the least memory for pages that they accept.
 * @property {boolean} restart Nodes restart between writing and reading, so that pages come from the disk.
 * @property {boolean} changeCapture Changed rows are logged, as for a change feed.
 * @property {boolean} replica The cluster has a replica, which answers reads.
 */

/** What docs/operate/production.md turns on, or leaves at its default. */
export const PRODUCTION = /** @type {const} */ ({
  encryption: true,
  tls: true,
  tokens: true,
  threads: true,
  logFormat: 2,
});

const SMALLEST_MEMORY_BYTES = 32 * 1024 * 1024;

// Found through the package, because a compiled copy of this file runs from `build`.
const TESTDATA = join(
  dirname(createRequire(import.meta.url).resolve('quorate/package.json')),
  'testdata',
);

/** The secrets of all nodes and clients. As in the recipe, the certificate has signed itself. It names localhost and 127.0.0.1. */
export const SECRET_FILES = {
  cert: join(TESTDATA, 'tls/cluster.crt'),
  key: join(TESTDATA, 'tls/cluster.key'),
  ca: join(TESTDATA, 'tls/cluster.crt'),
  encryptionKey: join(TESTDATA, 'encryption.key'),
};

/**
 * Returns the settings of a seed. Odd seeds have all of production's. Every other one of those (1, 5, 9 and so on) has
 * everything else switched on too, so a suite that runs only its first seed misses nothing. The rest is drawn.
 * @param {number} seed
 * @returns {Settings}
 */
export function drawSettings(seed) {
  /** @param {keyof Settings} name */
  const coin = (name) => createHash('sha256').update(`${name} ${seed}`).digest()[0] < 128;
  const hasEverything = Math.abs(seed) % 4 === 1;
  const tls = coin('tls');
  return {
    encryption: coin('encryption'),
    tls,
    tokens: tls && coin('tokens'),
    threads: coin('threads'),
    logFormat: coin('logFormat') ? 2 : 1,
    ...(seed % 2 === 0 ? {} : PRODUCTION),
    smallestMemory: hasEverything || coin('smallestMemory'),
    restart: hasEverything || coin('restart'),
    changeCapture: hasEverything || coin('changeCapture'),
    replica: hasEverything || coin('replica'),
  };
}

/**
 * Returns one line for the message of a failure, such as "encryption on, tls off, logFormat 2".
 * @param {Partial<Settings>} settings
 */
export function describeSettings(settings) {
  return Object.entries(settings)
    .map(([name, value]) => `${name} ${typeof value === 'boolean' ? onOrOff(value) : value}`)
    .join(', ');
}

/**
 * Returns the options of `startNode` for a replica, which has a key of its own and the log format of its cluster.
 * @param {Settings} settings
 */
export function replicaOptions({ tls, tokens, threads, smallestMemory }) {
  return {
    threads,
    ...(tls ? { tls: certificate() } : {}),
    ...(tokens ? { acceptTokens: true } : {}),
    ...(smallestMemory ? { memoryBytes: SMALLEST_MEMORY_BYTES } : {}),
  };
}

/**
 * Returns the options of `startNode` for a member.
 * @param {Settings} settings
 */
export function nodeOptions(settings) {
  return {
    ...replicaOptions(settings),
    raftLogFormat: settings.logFormat,
    ...(settings.encryption
      ? { encryptionKey: readFileSync(SECRET_FILES.encryptionKey, 'utf8') }
      : {}),
  };
}

/**
 * Returns the options of `connect`. The client uses `token` if the settings have tokens. Otherwise it has the certificate,
 * which also permits administration.
 * @param {Settings} settings
 * @param {string} [token] From `cluster.tokens.add`.
 */
export function clientOptions({ tls, tokens }, token) {
  if (tokens && token !== undefined) return { tls: { ca: certificate().ca }, token };
  return tls ? { tls: certificate() } : {};
}

/**
 * Returns the flags with which a command such as `quorate status` reaches the nodes.
 * @param {Settings} settings
 */
export function clientFlags({ tls }) {
  const { cert, key, ca } = SECRET_FILES;
  return tls ? ['--cert', cert, '--key', key, '--ca', ca] : [];
}

/**
 * Like `replicaOptions`, for `quorate start --replica`.
 * @param {Settings} settings
 */
export function replicaFlags(settings) {
  return [
    '--threads',
    onOrOff(settings.threads),
    ...clientFlags(settings),
    ...(settings.tokens ? ['--accept-tokens'] : []),
    ...(settings.smallestMemory ? ['--memory', String(SMALLEST_MEMORY_BYTES)] : []),
  ];
}

/**
 * Like `nodeOptions`, for `quorate start`.
 * @param {Settings} settings
 */
export function nodeFlags(settings) {
  return [
    ...replicaFlags(settings),
    '--raft-log-format',
    String(settings.logFormat),
    ...(settings.encryption ? ['--key-file', SECRET_FILES.encryptionKey] : []),
  ];
}

function certificate() {
  const { cert, key, ca } = SECRET_FILES;
  return {
    cert: readFileSync(cert, 'utf8'),
    key: readFileSync(key, 'utf8'),
    ca: readFileSync(ca, 'utf8'),
  };
}

/** @param {boolean} isOn */
function onOrOff(isOn) {
  return isOn ? 'on' : 'off';
}
