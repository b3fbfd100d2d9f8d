import { QuorateError } from '../../common/base/index.ts';
import { isEncryptedBackup } from '../storage/encrypted-files.ts';
import type { Manifest } from '../storage/manifest.ts';

interface NewNode {
  readonly dir: string;
  readonly encryptionKey?: string | undefined;
  readonly unencrypted?: boolean | undefined;
}

/**
 * Throws OPTIONS if a restore would store the data of an encrypted cluster in the clear, and nobody has asked for that.
 * Returns a warning if an encrypted backup does not say whether its cluster was encrypted too.
 */
export function checkEncryptionIsKept(
  manifest: Manifest,
  { dir, encryptionKey, unencrypted }: NewNode,
): string | undefined {
  if (encryptionKey !== undefined || unencrypted === true) return undefined;
  if (manifest.isDataEncrypted === true) {
    throw new QuorateError(
      'OPTIONS',
      `the cluster that took this backup encrypts its data, but ${dir} would hold it unencrypted. Pass --key-file to encrypt the new directory, or --unencrypted if that is intended`,
    );
  }
  if (manifest.isDataEncrypted === false || !isEncryptedBackup(manifest)) return undefined;
  return `the backup is encrypted, but ${dir} now holds its data UNENCRYPTED. To encrypt the data, start the node with --key-file FILE --encrypt`;
}
