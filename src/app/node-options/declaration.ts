import type { OptionRule } from '../../common/base/index.ts';
import type { CommandInput, Options } from '../../settings/index.ts';
import type { StartOptions } from '../options.ts';

/** The sections of `quorate start --help-all` that list options of the node. */
export type HelpSection =
  | 'node'
  | 'cluster'
  | 'security'
  | 'http'
  | 'backups'
  | 'manual'
  | 'tuning'
  | 'limits';

/** The value of each flag, by its name with the dashes. */
export type FlagValues = Readonly<Record<string, string | number | boolean | undefined>>;

/** Everything about one option of `startNode`, except for its type `T` and its doc comment, which `NodeOptions` has. */
export interface OptionDeclaration<T> {
  /** The check of the value, since JavaScript programs may pass anything. */
  readonly rule: OptionRule;
  /** The option's flags of `quorate start` with their help, by the section that lists them. */
  readonly flags?: { readonly [Section in HelpSection]?: Options };
  /** Reads the option from its flags. Throws UsageError. */
  readonly read?: (input: CommandInput) => T;
  /** Whether a node inside an unchanged application takes the flags from variables: `QUORATE_HTTP` for `--http`. */
  readonly hasVariables?: true;
  /**
   * The flags that a replacement for this node needs. `true` stands for a flag without a value, and `false` or
   * undefined for one that is not set. Words in capitals stand for values that are secret or differ between hosts.
   */
  readonly replacement?: (options: StartOptions) => FlagValues | undefined;
  /**
   * The flags in which members must agree, since the cluster would otherwise behave differently after a failover.
   * Defaults are filled in. Members of different releases compare the values, so their form must never change.
   */
  readonly shared?: (options: StartOptions) => FlagValues | undefined;
}
