import { foldCase } from '../../common/sql/index.ts';

const GOOGLE =
  'Google Cloud Storage has one: use s3://BUCKET/PREFIX with --s3-endpoint https://storage.googleapis.com, and put an HMAC key into AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY';
const AZURE =
  'Azure Blob Storage has none: mount an Azure Files share and pass a directory in it, or use an S3 gateway with s3://BUCKET/PREFIX and --s3-endpoint';
const OTHER =
  "If this service has one, use s3://BUCKET/PREFIX, and pass the service's https URL as --s3-endpoint (AWS_ENDPOINT_URL)";

/** Explains a directory that is missing because its path was meant as a URL; undefined = it does not look like one. */
export function mistakenUrl(path: string): string | undefined {
  // A single letter is a drive of Windows.
  const [, before, scheme] = /^([\s"']*)([a-z][a-z0-9+.-]+):\/\//.exec(foldCase(path)) ?? [];
  if (scheme === undefined) return undefined;
  if (scheme === 's3' && before !== '')
    return 'the backup destination has quotes or spaces around its URL, so it was taken for a directory: remove them. Some environment files, such as those of docker run --env-file, keep quotes as part of the value';
  const cause = `the backup destination is a ${scheme}:// URL, which is not supported`;
  if (scheme === 'file') return `${cause}: pass the path of the directory instead`;
  return `${cause}. Backups go to a directory, or to a service with an S3 interface. ${remedyFor(scheme)}`;
}

function remedyFor(scheme: string): string {
  if (['gs', 'gcs'].includes(scheme)) return GOOGLE;
  return ['az', 'azure', 'abs', 'abfss', 'wasbs'].includes(scheme) ? AZURE : OTHER;
}
