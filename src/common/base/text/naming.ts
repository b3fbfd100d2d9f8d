/** How a process gets the settings of its node: `quorate start`, `openDatabase` or `startNode`. */
export type ConfiguredBy = 'flags' | 'variables' | 'options';

export interface SettingNames {
  /** Such as `--backup-to`. */
  readonly flag: string;
  /** The option of `startNode`, such as `backup`. */
  readonly option: string;
  readonly isSwitch: boolean;
}

/** What `Terms` needs, as plain data that can go to another thread. */
export interface Naming {
  readonly configuredBy: ConfiguredBy;
  readonly settings: readonly SettingNames[];
}
