/* What follows from the declarations of the node's options for the flags of `quorate start`. */
import { limitFlag } from '../../common/base/index.ts';
import type { Options } from '../../settings/index.ts';
import type { StartOptions } from '../options.ts';
import type { FlagValues, HelpSection } from './declaration.ts';
import { DECLARATIONS } from './declarations.ts';

const ALL = Object.values(DECLARATIONS);

export function flagsIn(section: HelpSection): Options {
  return Object.fromEntries(ALL.flatMap(({ flags }) => Object.entries(flags?.[section] ?? {})));
}

/**
 * Returns the flags that a replacement for this node needs, such as `--voters 5`, so that `quorate status` can print a
 * whole command. The limits come last.
 */
export function startFlagsOf(options: StartOptions): readonly string[] {
  const limits = Object.entries(options.limits ?? {}).map(
    ([name, value]) => [limitFlag(name), value] as const,
  );
  const flags = ALL.flatMap(({ replacement }) => Object.entries(replacement?.(options) ?? {}));
  return [...flags, ...limits].flatMap(([flag, value]) => {
    if (value === undefined || value === false) return [];
    return value === true ? flag : `${flag} ${value}`;
  });
}

/** Returns the settings in which members must agree, by their flags. A setting that does not apply is left out. */
export function sharedSettingsOf(options: StartOptions): Readonly<Record<string, string>> {
  const settings = ALL.flatMap(({ shared }) => Object.entries(shared?.(options) ?? {}));
  return Object.fromEntries(settings.map(([flag, value]) => [flag, textOf(value)]));
}

function textOf(value: FlagValues[string]): string {
  if (typeof value === 'boolean') return value ? 'on' : 'off';
  return `${value}`;
}
