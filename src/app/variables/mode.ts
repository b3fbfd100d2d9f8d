/* The rule by which `openDatabase` and `quorate/register` decide where the data is. */
import { resolve } from 'node:path';
import { DEFAULT_DIRECTORY } from '../node-options/declarations.ts';
import {
  type ClusterSettings,
  clusterSettingsOf,
  type Environment,
  LOCATIONS,
  variablesOf,
} from './cluster-variables.ts';

/** Stands for the address of the development node, which has any free port of this host. */
const ANY_LOCAL_PORT = '127.0.0.1:0';

/** Returns undefined if nothing says where the data is. An unset NODE_ENV does not, since service managers set none. */
export function modeOf(
  environment: Environment,
): 'configured' | 'development' | 'test' | undefined {
  const variables = variablesOf(environment);
  if (LOCATIONS.some((name) => name in variables)) return 'configured';
  // In cmd, `set NODE_ENV=development && node app.js` leaves a space at the end of the value.
  const name = environment.NODE_ENV?.trim();
  return name === 'development' || name === 'test' ? name : undefined;
}

/** Returns the settings of the development node in a project's folder. Throws the errors of `clusterSettingsOf`. */
export function developmentSettingsOf(environment: Environment, project: string): ClusterSettings {
  const dir = resolve(project, DEFAULT_DIRECTORY);
  const location = { QUORATE_DIR: dir, QUORATE_ADDRESS: ANY_LOCAL_PORT };
  const settings = clusterSettingsOf({ ...environment, ...location });
  const development = { dir, encryptionKey: settings.node?.encryptionKey };
  // Child processes inherit the variables, and would take the location for a configured one.
  return { ...settings, variables: variablesOf(environment), development };
}
