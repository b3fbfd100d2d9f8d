/* The three names of each setting of a node: its flag, its variable, and the option that it belongs to. */
import { variableFor } from '../../common/base/index.ts';
import { DECLARATIONS } from './declarations.ts';

export interface FlagNames {
  /** Such as `--backup-to`. */
  readonly flag: string;
  /** Such as `QUORATE_BACKUP_TO`. */
  readonly variable: string;
  /** The option of `startNode`, such as `backup`. */
  readonly option: keyof typeof DECLARATIONS;
  /** The flag as the help shows it, with its placeholder. */
  readonly usage: string;
  readonly isSwitch: boolean;
  /** Whether the value names a file that the node reads. */
  readonly isFile: boolean;
  /** Whether the value names a file or a directory. */
  readonly isPath: boolean;
}

const OPTIONS = Object.keys(DECLARATIONS) as readonly FlagNames['option'][];

/** All flags of `quorate start`. */
export const FLAG_NAMES: readonly FlagNames[] = OPTIONS.flatMap((option) =>
  Object.values(DECLARATIONS[option].flags ?? {})
    .flatMap((section) => Object.keys(section))
    .map((usage) => namesOf(usage, option)),
);

function namesOf(usage: string, option: FlagNames['option']): FlagNames {
  const [flag, value = ''] = usage.slice(usage.indexOf('--')).split(' ');
  return {
    flag,
    variable: variableFor(flag),
    option,
    usage,
    isSwitch: value === '',
    isFile: value === 'FILE',
    isPath: ['FILE', 'D', 'DIR'].includes(value.split('|')[0]),
  };
}
