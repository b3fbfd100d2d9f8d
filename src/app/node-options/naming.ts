import type { ConfiguredBy, Naming } from '../../common/base/index.ts';
import { FLAG_NAMES } from './flag-names.ts';

/** Returns how a process that is configured in this way names the settings of its node. */
export function namingFor(configuredBy: ConfiguredBy): Naming {
  return { configuredBy, settings: FLAG_NAMES };
}
