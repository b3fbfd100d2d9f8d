/* Variables that ask for a port, tokens, encryption or backups, which the node would silently lack. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { QuorateError } from '../../common/base/index.ts';
import { INFO } from '../../host/index.ts';
import type { CommandInput } from '../../settings/index.ts';
import { DECLARATIONS } from '../node-options/declarations.ts';
import type { FlagNames } from '../node-options/flag-names.ts';
import { NODE_VARIABLES } from './node-variables.ts';

type Variables = Readonly<Record<string, string | undefined>>;

/** The names that people derive from the options of `startNode`, by the variable that they mean. */
const DERIVED_NAMES: Readonly<Record<string, readonly string[] | undefined>> = {
  QUORATE_KEY_FILE: ['QUORATE_ENCRYPTION_KEY', 'QUORATE_ENCRYPTION_KEY_FILE'],
  QUORATE_BACKUP_KEY_FILE: [
    'QUORATE_BACKUP_KEY',
    'QUORATE_BACKUP_ENCRYPTION_KEY',
    'QUORATE_BACKUP_ENCRYPTION_KEY_FILE',
  ],
  QUORATE_BACKUP_TO: ['QUORATE_BACKUP'],
  QUORATE_BACKUP_EVERY: ['QUORATE_BACKUP_EVERY_MS'],
  QUORATE_KEEP: ['QUORATE_BACKUP_KEEP'],
  QUORATE_HTTP: ['QUORATE_HTTP_ADDRESS'],
  QUORATE_HTTP_TOKEN_FILE: ['QUORATE_HTTP_TOKENS'],
};

const ESSENTIAL = NODE_VARIABLES.filter(
  ({ option }) => DECLARATIONS[option].variables === 'need a node',
);

/** A variable that is set but has no effect, and the setting that it asks for. */
interface Ignored {
  readonly setting: FlagNames;
  readonly message: string;
}

/** For a member that takes its settings from variables. Throws OPTIONS as `refuseIgnored` says. */
export function refuseMisnamedVariables(environment: Variables, dir: string): void {
  const lacking = ESSENTIAL.filter(({ variable }) => !isSet(environment, variable));
  const ignored = lacking.flatMap((setting) =>
    (DERIVED_NAMES[setting.variable] ?? [])
      .filter((name) => isSet(environment, name))
      .map((name) => ({
        setting,
        message: `${name} is not a variable of Quorate, so the node would run without that setting: set ${setting.variable}${setting.isFile ? ' to the name of a file' : ''}, or unset ${name}`,
      })),
  );
  refuseIgnored(ignored, dir, isSet(environment, 'QUORATE_BACKUP_TO'));
}

/**
 * For `quorate start`, which reads no variables: a drill in the shell of a service would write to the service's backups.
 * Throws OPTIONS as `refuseIgnored` says, and returns a warning for each other variable that lacks its flag.
 */
export function checkUnreadVariables(
  environment: Variables,
  dir: string,
  input: CommandInput,
): readonly string[] {
  const lacking = ESSENTIAL.filter(({ flag }) => !input.has(flag.slice(2)));
  const ignored = lacking.flatMap((setting) =>
    [setting.variable, ...(DERIVED_NAMES[setting.variable] ?? [])]
      .filter((name) => isSet(environment, name))
      .map((name) => ({
        setting,
        message: `quorate start does not read ${name}: pass ${setting.flag}, or unset the variable`,
      })),
  );
  refuseIgnored(ignored, dir, input.has('backup-to'));
  return ignored.map(({ message }) => message);
}

/** A new node is refused for any of them. One that has run before is refused only if it would write in the clear. */
function refuseIgnored(ignored: readonly Ignored[], dir: string, makesBackups: boolean): void {
  const isKey = ({ setting: { flag } }: Ignored): boolean =>
    flag === '--key-file' || (flag === '--backup-key-file' && makesBackups);
  const refused = existsSync(join(dir, INFO)) ? ignored.filter(isKey) : ignored;
  if (refused.length > 0)
    throw new QuorateError('OPTIONS', refused.map(({ message }) => message).join('\n'));
}

/** A switch that is 0 counts as not set, and no other of these variables can be 0. */
function isSet(environment: Variables, name: string): boolean {
  return !['', '0'].includes(environment[name]?.trim() ?? '');
}
