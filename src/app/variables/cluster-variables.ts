/* The environment variables that say where the cluster is, for `openDatabase` and `quorate/register`. */
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { parseAddress, QuorateError, sameAddress, settingsText } from '../../common/base/index.ts';
import { Credentials, type DirectoryOptions } from '../../common/platform/index.ts';
import type { TlsOptions, TlsTrust } from '../../common/platform/public.ts';
import { checkTokenPath, clientTokenIn, UsageError } from '../../settings/index.ts';
import { DECLARATIONS } from '../node-options/declarations.ts';
import { MEMBER_OPTIONS } from '../option-checks/replica-rules.ts';
import { refuseMisnamedVariables } from './ignored-variables.ts';
import { NODE_VARIABLES, type NodeExtras, nodeExtrasOf, requireFile } from './node-variables.ts';

export interface NodeSettings extends NodeExtras {
  readonly replica?: undefined;
  readonly dir: string;
  readonly address: string;
  readonly peers: string[] | undefined;
  readonly tls?: TlsOptions | undefined;
}

export interface ReplicaSettings extends NodeExtras {
  readonly replica: true;
  readonly join: readonly string[];
  readonly peers?: undefined;
  readonly dir: string | undefined;
  readonly address: string | undefined;
  readonly tls?: TlsOptions | undefined;
}

/** Where the data is, as the environment variables say. */
export interface ClusterSettings {
  /** The cluster's addresses. With an embedded member, its own comes first. */
  readonly servers: readonly string[];
  readonly node: NodeSettings | ReplicaSettings | undefined;
  readonly tls: TlsOptions | TlsTrust | undefined;
  readonly token: string | undefined;
  /** The variables that are set, except QUORATE_TOKEN, with absolute paths, so that they mean the same in any working directory. */
  readonly variables: Readonly<Record<string, string>>;
  /** In development, the directory of the node. It takes the place of the addresses, since the node's port can change. */
  readonly development?: DirectoryOptions;
}

export type Environment = Readonly<Record<string, string | undefined>>;

/** The variable for each TLS option. */
export const TLS_FILES = { cert: 'QUORATE_CERT', key: 'QUORATE_KEY', ca: 'QUORATE_CA' } as const;
const PATHS = [
  'QUORATE_DIR',
  'QUORATE_TOKEN_FILE',
  ...Object.values(TLS_FILES),
  ...NODE_VARIABLES.filter(({ isPath }) => isPath).map(({ variable }) => variable),
];
/** A switch that is 0 counts as not set. */
const SWITCHES = NODE_VARIABLES.filter(({ isSwitch }) => isSwitch).map(({ variable }) => variable);
const EMBEDDING = ['QUORATE_DIR', 'QUORATE_ADDRESS', 'QUORATE_PEERS'];
const NODE_EXTRAS = NODE_VARIABLES.map(({ variable }) => variable);
/** The variables that say where the data is. */
export const LOCATIONS: readonly string[] = [
  'QUORATE_SERVERS',
  'QUORATE_REPLICA',
  'QUORATE_JOIN',
  ...EMBEDDING,
];
/** The variables that a client must not have. */
export const NODE_ONLY: readonly string[] = [
  ...EMBEDDING,
  ...NODE_VARIABLES.filter(({ option }) => DECLARATIONS[option].variables === 'need a node').map(
    ({ variable }) => variable,
  ),
];
const NAMES = [
  'QUORATE_SERVERS',
  'QUORATE_ADDRESS',
  'QUORATE_PEERS',
  'QUORATE_CONSISTENCY',
  'QUORATE_STATE_DATABASE',
];
export const KNOWN_VARIABLES: readonly string[] = [
  ...NAMES,
  ...PATHS,
  ...NODE_EXTRAS,
  'QUORATE_TOKEN',
];

/** Throws QuorateError OPTIONS if the variables are incomplete, invalid or contradictory, and BAD_CERTIFICATE. */
export function clusterSettingsOf(environment: Environment): ClusterSettings {
  const variables = variablesOf(environment);
  const { servers, node } = clusterOf(variables);
  if (node !== undefined && !node.replica) refuseMisnamedVariables(environment, node.dir);
  const token = tokenOf(environment.QUORATE_TOKEN?.trim(), variables.QUORATE_TOKEN_FILE);
  if (token !== undefined && node !== undefined) {
    throw invalid(
      'a token cannot restrict a node in this process, which has all the data: unset QUORATE_TOKEN and QUORATE_TOKEN_FILE, or use QUORATE_SERVERS in place of QUORATE_DIR or QUORATE_REPLICA',
    );
  }
  const tls = tlsOf(variables, token !== undefined);
  return {
    servers,
    node: node && tls?.cert !== undefined ? { ...node, tls } : node,
    tls,
    token,
    variables,
  };
}

/** Returns the variables that are set, with absolute paths. */
export function variablesOf(environment: Environment): ClusterSettings['variables'] {
  const variables: Record<string, string> = {};
  for (const name of [...NAMES, ...PATHS, ...NODE_EXTRAS]) {
    const value = environment[name]?.trim();
    if (value && !(SWITCHES.includes(name) && value === '0'))
      variables[name] = PATHS.includes(name) && !value.includes('://') ? resolve(value) : value;
  }
  return variables;
}

function clusterOf(variables: Environment): Pick<ClusterSettings, 'servers' | 'node'> {
  if ('QUORATE_REPLICA' in variables) return replicaOf(variables);
  const servers = addressesOf(variables, 'QUORATE_SERVERS');
  const embedding = NODE_ONLY.find((name) => name in variables);
  if (embedding === undefined) {
    if (servers !== undefined) return { servers, node: undefined };
    throw invalid(
      'no cluster is configured: set QUORATE_SERVERS=HOST:PORT,… to use a cluster elsewhere, QUORATE_DIR and QUORATE_ADDRESS (and QUORATE_PEERS) to run a node in this process, or NODE_ENV=development to keep the data in ./quorate-data',
    );
  }
  if (servers !== undefined) {
    throw invalid(
      `QUORATE_SERVERS and ${embedding} are both set: keep the first to use a cluster elsewhere, or the second to run a node in this process`,
    );
  }
  const dir = variables.QUORATE_DIR;
  const address = ownAddressOf(variables);
  if (dir === undefined || address === undefined) {
    const missing = dir === undefined ? 'QUORATE_DIR' : 'QUORATE_ADDRESS';
    throw invalid(
      `${embedding} is set, but ${missing} is not: a node in this process needs its data directory in QUORATE_DIR and its HOST:PORT in QUORATE_ADDRESS`,
    );
  }
  const peers = addressesOf(variables, 'QUORATE_PEERS');
  const extras = nodeExtrasOf(variables, dir);
  const others = (peers ?? extras.join ?? []).filter((peer) => !sameAddress(peer, address));
  return { servers: [address, ...others], node: { dir, address, peers, ...extras } };
}

function replicaOf(variables: Environment): Pick<ClusterSettings, 'servers' | 'node'> {
  const given = NODE_VARIABLES.filter(({ variable }) => variable in variables);
  const ofBackups = given
    .filter(({ option }) => option === 'backup')
    .map(({ variable }) => variable);
  if (ofBackups.length > 0)
    throw invalid(`a replica makes no backups: set ${ofBackups.join(', ')} only on the members`);
  // A replica makes its own key, and may share its other variables with the members.
  const own = given.filter(
    ({ option }) => option !== 'encryptionKey' && !MEMBER_OPTIONS.includes(option),
  );
  const extras = nodeExtrasOf(
    Object.fromEntries(own.map(({ variable }) => [variable, variables[variable]])),
    '',
  );
  const [servers = extras.join, other] = ['QUORATE_SERVERS', 'QUORATE_PEERS']
    .map((name) => addressesOf(variables, name))
    .filter((addresses) => addresses !== undefined);
  if (servers === undefined || other !== undefined)
    throw invalid(
      "QUORATE_REPLICA needs the members' addresses, in either QUORATE_SERVERS or QUORATE_PEERS",
    );
  const location = { dir: variables.QUORATE_DIR, address: ownAddressOf(variables) };
  return { servers, node: { ...extras, ...location, replica: true, join: servers } };
}

function ownAddressOf(variables: Environment): string | undefined {
  const [address, ...surplus] = addressesOf(variables, 'QUORATE_ADDRESS') ?? [];
  if (surplus.length === 0) return address;
  throw invalid('QUORATE_ADDRESS must be one HOST:PORT: list all nodes in QUORATE_PEERS');
}

function addressesOf(variables: Environment, name: string): string[] | undefined {
  const addresses = variables[name]?.split(/[\s,]+/).filter((address) => address !== '');
  for (const address of addresses ?? []) {
    try {
      parseAddress(address);
    } catch {
      throw invalid(`${name} contains "${address}", which is not an address of the form HOST:PORT`);
    }
  }
  return addresses?.length === 0 ? undefined : addresses;
}

function contentOf(file: string, variable: string): string {
  requireFile({ [variable]: file }, variable);
  try {
    return settingsText(readFileSync(file));
  } catch (error) {
    throw invalid(`the file in ${variable} cannot be read: ${(error as Error).message}`);
  }
}

function tokenOf(text: string | undefined, file: string | undefined): string | undefined {
  if (text && file !== undefined)
    throw invalid('QUORATE_TOKEN and QUORATE_TOKEN_FILE are both set: keep one of them');
  try {
    if (file === undefined) return text ? clientTokenIn(text, 'QUORATE_TOKEN') : undefined;
    const variable = 'QUORATE_TOKEN_FILE';
    return clientTokenIn(
      contentOf(checkTokenPath(file, variable), variable),
      `the file in ${variable}`,
    );
  } catch (error) {
    throw error instanceof UsageError ? invalid(error.message) : error;
  }
}

function tlsOf(variables: Environment, hasToken: boolean): ClusterSettings['tls'] {
  const [cert, key, ca] = [TLS_FILES.cert, TLS_FILES.key, TLS_FILES.ca].map((name) => {
    const file = variables[name];
    return file === undefined ? undefined : contentOf(file, name);
  });
  let tls: TlsOptions | TlsTrust;
  if (cert !== undefined && key !== undefined) tls = { cert, key, ca };
  else if ((cert ?? key) !== undefined || (ca !== undefined && !hasToken))
    throw invalid(
      'TLS needs both QUORATE_CERT and QUORATE_KEY, or else QUORATE_CA and QUORATE_TOKEN',
    );
  else if (ca !== undefined) tls = { ca };
  else if (!hasToken) return undefined;
  else
    throw invalid(
      "a token is never sent without TLS: set QUORATE_CA to the file with the cluster's certificate or its CA",
    );
  // A node or client would check the files too, but its errors would name options that a program here cannot set.
  new Credentials(tls, TLS_FILES);
  return tls;
}

/** Returns the level in QUORATE_CONSISTENCY, if that is set. Throws OPTIONS. */
export function consistencyOf(
  variables: Environment,
): 'linearizable' | 'lease' | 'session' | undefined {
  const level = variables.QUORATE_CONSISTENCY;
  if (level === undefined) return undefined;
  if (level === 'linearizable' || level === 'lease' || level === 'session') return level;
  // A SQLite connection reads its own writes, which 'local' alone does not promise.
  if (level === 'local') return 'session';
  throw invalid(`QUORATE_CONSISTENCY is "${level}", but must be linearizable, lease or session`);
}

function invalid(message: string): QuorateError {
  return new QuorateError('OPTIONS', message);
}
