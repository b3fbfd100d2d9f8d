import type { Terms } from '../common/base/index.ts';
import type { MemberHealth } from './availability.ts';

/**
 * Returns a warning if only some members encrypt their data directories. That is no failure, since it is the normal
 * state while encryption is turned on one member at a time, and that procedure waits for a healthy cluster in between.
 */
export function encryptionWarnings(
  members: readonly MemberHealth[],
  terms: Terms,
): readonly string[] {
  if (!members.some(({ encryptionKeyId }) => encryptionKeyId)) return [];
  return members
    .filter(({ encryptionKeyId }) => encryptionKeyId === '')
    .map(
      ({ address }) =>
        `${address} stores its data unencrypted, while other members encrypt theirs. Restart it with ${terms.setting('--key-file', 'FILE')} ${terms.setting('--encrypt')}`,
    );
}
