import { SystemRandom, systemClock } from '../../common/platform/index.ts';
import type { S3Options } from '../options.ts';
import { S3Client } from './s3-client.ts';
import { S3Http } from './s3-http.ts';
import { s3Settings } from './s3-options.ts';
import { S3Storage } from './s3-storage.ts';
import { stagingIn } from './staging.ts';
import type { StorageOptions } from './storage.ts';

/** Throws OPTIONS if the URL, the endpoint or the credentials are missing or malformed. */
export function connectToBucket(
  url: string,
  options: S3Options | undefined,
  attempts?: number,
  defersRefusal?: boolean,
): S3Client {
  const settings = s3Settings(url, options, defersRefusal);
  const { bucket, prefix } = settings;
  const transport = new S3Http(settings);
  return new S3Client({
    bucket,
    prefix,
    transport,
    attempts,
    clock: systemClock,
    random: new SystemRandom(),
  });
}

/** Uploads are prepared in the directory `staging`. Throws like `connectToBucket`. */
export function openBucket(options: StorageOptions, staging: string): S3Storage {
  return new S3Storage(
    options,
    connectToBucket(options.to, options.s3, options.attempts, options.defersRefusal),
    stagingIn(staging),
  );
}
