import {
  type ClusterSettings,
  clusterSettingsOf,
  consistencyOf,
  developmentSettingsOf,
  type Environment,
  modeOf,
  NODE_ONLY,
  NODE_VARIABLES,
  requirePeers,
  variablesOf,
} from '../app/index.ts';
import {
  CLAIMS_DATABASE,
  FILES_DATABASE,
  isInternalDatabase,
  isNewNameAllowed,
  QuorateError,
} from '../common/base/index.ts';

/** Where the data is, and where the instances coordinate, as the environment variables say. */
export interface Settings extends ClusterSettings {
  /** The databases with the records of the files, and with the locks of the instances. */
  readonly filesDatabase: string;
  readonly locksDatabase: string;
  readonly consistency: 'linearizable' | 'lease' | 'session';
  /** Whether one instance runs at a time. */
  readonly standby: boolean;
}

/**
 * `project` is the folder that has the development database. Throws QuorateError OPTIONS if the variables are incomplete,
 * invalid or contradictory, and BAD_CERTIFICATE.
 */
export function settingsOf(environment: Environment, project = '.'): Settings {
  const isDevelopment = modeOf(environment) === 'development';
  const cluster = isDevelopment
    ? developmentSettingsOf(environment, project)
    : clusterSettingsOf(environment);
  if (!isDevelopment) requirePeers(cluster);
  const state = stateDatabaseOf(cluster.variables, cluster.token !== undefined);
  return {
    ...cluster,
    filesDatabase: state ?? FILES_DATABASE,
    locksDatabase: state ?? CLAIMS_DATABASE,
    consistency: consistencyOf(cluster.variables) ?? 'linearizable',
    standby: standbyOf(environment.QUORATE_STANDBY?.trim(), isDevelopment),
  };
}

/**
 * Whether the variables say where the cluster is. A process manager or a `.env` file may still be about to set them, so
 * NODE_ENV=development does not count.
 */
export function namesCluster(environment: Environment): boolean {
  const variables = variablesOf(environment);
  return (
    'QUORATE_SERVERS' in variables ||
    ('QUORATE_REPLICA' in variables && 'QUORATE_PEERS' in variables) ||
    ('QUORATE_DIR' in variables && 'QUORATE_ADDRESS' in variables)
  );
}

/**
 * A node that has started before the application loaded its `.env` would lack its backups or its encryption. A client
 * needs none of the variables that only tune a node, whenever they are set.
 */
export function refuseLateVariables({ node, variables }: Settings, environment: Environment): void {
  const now = variablesOf(environment);
  const late = NODE_VARIABLES.map(({ variable }) => variable)
    .filter((name) => node !== undefined || NODE_ONLY.includes(name))
    .find((name) => name in now && !(name in variables));
  if (late === undefined) return;
  throw invalid(
    `${late} was set after the other variables had been read, so it has no effect: set it together with QUORATE_DIR`,
  );
}

/** Says where the cluster is, for a message. */
export function locationOf({ development, servers }: Settings): string {
  return development?.dir ?? servers.join(',');
}

/** Neither answer is a safe default: most programs for SQLite must run alone, but a script that waited would never run. */
function standbyOf(value: string | undefined, isDevelopment: boolean): boolean {
  if (value === '0' || value === '1') return value === '1';
  if (value) throw invalid(`QUORATE_STANDBY is "${value}", but must be 1 or 0`);
  if (isDevelopment) return false;
  throw invalid(
    'QUORATE_STANDBY is not set. Set it to 1 to run one instance at a time, as most programs for SQLite need. Set it to 0 if the application supports several instances at once, or for a script that runs beside it',
  );
}

/** A token cannot use the internal databases, since they are shared by all applications of the cluster. */
function stateDatabaseOf(variables: Environment, hasToken: boolean): string | undefined {
  const name = variables.QUORATE_STATE_DATABASE;
  if (name === undefined && hasToken) {
    throw invalid(
      "with a token, QUORATE_STATE_DATABASE must name a further database that the token covers, in which this application's instances coordinate. For the file app.db, create the token for 'app.db*', and set QUORATE_STATE_DATABASE=app.db.state",
    );
  }
  if (name === undefined || (isNewNameAllowed(name) && !isInternalDatabase(name))) return name;
  throw invalid(`QUORATE_STATE_DATABASE is "${name}", which is not a valid name for a database`);
}

function invalid(message: string): QuorateError {
  return new QuorateError('OPTIONS', message);
}
