/* A setting of a node has three names: a flag, a variable and an option. A message gets the right one from here. */
import type { ConfiguredBy, Naming, SettingNames } from './naming.ts';

/** Names settings for a process that is configured in one of the three ways. */
export class Terms {
  readonly #configuredBy: ConfiguredBy;
  readonly #settings: readonly SettingNames[];

  constructor({ configuredBy, settings }: Naming) {
    this.#configuredBy = configuredBy;
    this.#settings = settings;
  }

  /**
   * Returns `--bind VALUE`, `QUORATE_BIND=VALUE` or `bind (--bind VALUE)`. An option may have other units and parts than
   * its flags, so the flag stays beside it. `value` must be quoted for a shell.
   */
  setting(flag: string, value?: string): string {
    const names = this.#settings.find((each) => each.flag === flag);
    const asFlag = value === undefined ? flag : `${flag} ${value}`;
    if (names === undefined || this.#configuredBy === 'flags') return asFlag;
    if (this.#configuredBy === 'options') return `${names.option} (${asFlag})`;
    const assigned = names.isSwitch ? '1' : value;
    return assigned === undefined ? variableFor(flag) : `${variableFor(flag)}=${assigned}`;
  }

  /** Returns `tls (--cert, --key)` or `QUORATE_CERT and QUORATE_KEY`, for a message about an option as a whole. */
  option(written: string, ...flags: readonly string[]): string {
    if (this.#configuredBy !== 'variables') return `${written} (${flags.join(', ')})`;
    return flags.map((flag) => this.setting(flag)).join(' and ');
  }

  /** Returns what starts a node with these results of `setting`. */
  start(settings: readonly string[]): string {
    if (this.#configuredBy === 'flags') return `quorate start ${settings.join(' ')}`;
    if (this.#configuredBy === 'options') return `startNode with ${settings.join(', ')}`;
    return `the application with ${settings.join(' ')}`;
  }
}

export const FLAG_TERMS: Terms = new Terms({ configuredBy: 'flags', settings: [] });

/** Returns the terms of a node with these options. */
export function termsOf({ naming }: { readonly naming?: Naming | undefined }): Terms {
  return naming === undefined ? FLAG_TERMS : new Terms(naming);
}

/** Returns the environment variable for a flag of `quorate start`: QUORATE_BACKUP_TO for `--backup-to`. */
export function variableFor(flag: string): string {
  return `QUORATE_${flag.slice(2).toUpperCase().replaceAll('-', '_')}`;
}

/** Gives all three names of a setting, for a message whose reader is not known, such as one that other nodes repeat. */
export function settingNamed(flag: string, option: string): string {
  return `${flag} (${variableFor(flag)}, ${option})`;
}
