import type { OptionRule } from '../../common/base/index.ts';
import type { CommandInput, Options } from '../../settings/index.ts';
import type { StartOptions } from '../options.ts';

/** The sections of `quorate start --help-all` that list options of the node. */
export type HelpSection =
  'node' | 'cluster' | 'security' | 'http' | 'backups' | 'logging' | 'manual' | 'tuning' | 'limits';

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
  /**
   * A node inside an application takes each flag from a variable, such as `QUORATE_HTTP` for `--http`. A client ignores
   * them, so that all instances can share one environment. With 'need a node' it refuses them, since it would silently
   * lack a port, backups or encryption. With 'none' there are no variables.
   */
  readonly variables?: 'need a node' | 'none';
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
