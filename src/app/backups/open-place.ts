import { tmpdir } from 'node:os';
import { DirectoryPlace } from './directory-place.ts';
import type { BackupPlace, PlaceOptions } from './place.ts';
import { S3_URL } from './s3-options.ts';

/** Opens a directory or S3 URL as backup storage. Uploads are prepared in the directory `staging`. Throws OPTIONS. */
export async function openPlace(options: PlaceOptions, staging = tmpdir()): Promise<BackupPlace> {
  const { to, encryptionKey } = options;
  if (!S3_URL.test(to)) return new DirectoryPlace(to, encryptionKey);
  // The import is dynamic, so that programs that do not use S3 never load the S3 code.
  const { S3Place } = await import('./s3-place.ts');
  return new S3Place(options, staging);
}
