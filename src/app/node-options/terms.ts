import { type ConfiguredBy, Terms } from '../../common/base/index.ts';
import { FLAG_NAMES } from './flag-names.ts';

/** Returns the names of the settings for a node with these options. */
export function termsOf({
  configuredBy = 'flags',
}: {
  readonly configuredBy?: ConfiguredBy | undefined;
}): Terms {
  return new Terms(configuredBy, FLAG_NAMES);
}
