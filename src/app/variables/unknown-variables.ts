import { nearest } from '../../common/base/index.ts';
import { FLAG_NAMES } from '../node-options/flag-names.ts';
import { type Environment, KNOWN_VARIABLES } from './cluster-variables.ts';

/** `quorate/register` reads these itself, or sets them for child processes. */
const OF_REGISTER = ['FILES', 'ROOT', 'DEFAULT_ROOT', 'LINEAGE', 'STANDBY', 'STANDBY_TOKEN'];
/** Quorate's own tests pass these on to the programs that they start. */
const OF_TESTS = ['APPLICATIONS', 'CHECKOUT', 'HISTORIES', 'INTEROP', 'RUNS', 'SEED', 'STALL'];
/** Kubernetes and Docker's links set such variables for each service, and one is often called quorate. */
const OF_A_SERVICE = /_(?:SERVICE_HOST|SERVICE_PORT(?:_\w+)?|PORT_\d+_[A-Z_]+)$/;
const PREFIX = 'QUORATE_';

/** Returns a warning for each variable that seems meant for Quorate, but has no effect. None quotes a value. */
export function unknownVariableWarnings(environment: Environment): readonly string[] {
  const settings = [...KNOWN_VARIABLES, ...OF_REGISTER.map((name) => PREFIX + name)];
  const known = new Set([...settings, ...OF_TESTS.map((name) => PREFIX + name)]);
  return Object.entries(environment)
    .filter(([name, value]) => name.startsWith(PREFIX) && value && !known.has(name))
    .filter(([name, value]) => !OF_A_SERVICE.test(name) && !value?.startsWith('tcp://'))
    .map(
      ([name]) =>
        `${name} is not a variable of Quorate, and has no effect. The nearest is ${nearestSetting(name, settings)} (docs/build/open-database.md#variables)`,
    );
}

/** People also derive a name from the option, as QUORATE_ENCRYPTION_KEY from `encryptionKey`. */
function nearestSetting(name: string, settings: readonly string[]): string | undefined {
  const letters = name.slice(PREFIX.length).replaceAll('_', '');
  const ofOption = FLAG_NAMES.find(
    ({ option, variable }) => option.toUpperCase() === letters && settings.includes(variable),
  );
  return ofOption?.variable ?? nearest(name, settings, Number.POSITIVE_INFINITY);
}
