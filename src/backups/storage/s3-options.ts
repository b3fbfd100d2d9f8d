import process from 'node:process';
import { QuorateError } from '../../common/base/index.ts';
import type { S3Options } from '../options.ts';

export interface S3Credentials {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  /** Token of temporary credentials; '' = none. */
  readonly sessionToken: string;
}

/** Fixed credentials, the service that hands out temporary ones, or the reason why no request may be made. */
export type CredentialSource =
  | ({ readonly kind: 'keys' } & S3Credentials)
  | { readonly kind: 'refused'; readonly error: QuorateError }
  | {
      readonly kind: 'container';
      readonly url: URL;
      readonly token: string | undefined;
      readonly tokenFile: string | undefined;
    }
  | {
      readonly kind: 'web-identity';
      readonly url: URL;
      readonly role: string;
      readonly session: string;
      readonly tokenFile: string;
    };

/** Settings of an S3 client. */
export interface S3Settings {
  /** URL of the bucket, which has its name either in the host or at the end of the path. */
  readonly bucketUrl: URL;
  readonly bucket: string;
  /** Prefix of all keys: '' or a text with a slash at its end. */
  readonly prefix: string;
  readonly region: string;
  readonly credentials: CredentialSource;
}

/** Matches S3 URLs, even malformed ones like `s3:BUCKET`, so that those are refused and not taken for directories. */
export const S3_URL = /^s3:/i;
const BUCKET = /^[A-Za-z0-9][A-Za-z0-9._-]{1,254}$/;
/** Stands for the name of the bucket in a virtual-hosted endpoint. */
const BUCKET_IN_HOST = '{bucket}';
/** The agent of ECS, at the address that Amazon documents. */
const ECS_AGENT = 'http://169.254.170.2';
/** Hosts that may hand out credentials without TLS: loopback, and the agents of ECS and EKS. */
const LOCAL_AGENT = /^(localhost|127(\.\d+){3}|\[::1\]|169\.254\.170\.23?|\[fd00:ec2::23\])$/;

/**
 * Reads `s3://BUCKET/PREFIX`. Missing options come from the environment variables that all S3 programs know. Throws
 * QuorateError OPTIONS. For `defersRefusal`, see `StorageOptions`.
 */
export function s3Settings(
  url: string,
  options: S3Options = {},
  defersRefusal = false,
): S3Settings {
  const { env } = process;
  const [bucket = '', ...keys] = url.replace(/^s3:\/\//i, '').split('/');
  if (bucket.includes('@')) {
    throw wrong(
      'an S3 URL must not contain credentials, because others could read them. Set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, and use the form s3://BUCKET/PREFIX',
    );
  }
  if (!BUCKET.test(bucket))
    throw wrong(`${url} does not contain a valid bucket name. Use the form s3://BUCKET/PREFIX`);
  const prefix = keys.filter((part) => part !== '').join('/');
  if (/[?#]|(^|\/)\.\.?(\/|$)/.test(prefix)) {
    throw wrong(`${url}: an S3 prefix must not contain ? or #, or a path segment that is . or ..`);
  }
  const region =
    options.region ?? given(env.AWS_REGION) ?? given(env.AWS_DEFAULT_REGION) ?? 'us-east-1';
  const endpoint = options.endpoint ?? endpointOf('s3', region);
  const bucketUrl = bucketUrlOf(endpoint, bucket);
  const credentials = credentialsOf(url, region, options);
  if (credentials.kind === 'refused' && !defersRefusal) throw credentials.error;
  return {
    bucketUrl,
    bucket,
    prefix: prefix === '' ? '' : `${prefix}/`,
    region,
    credentials,
  };
}

/** Follows https://docs.aws.amazon.com/sdkref/latest/guide/feature-ss-endpoints.html, but reads no files. */
function endpointOf(service: 's3' | 'sts', region: string): string {
  const { env } = process;
  const ofAmazon = `https://${service}.${region}.${domainOf(region)}`;
  if (/^true$/i.test(env.AWS_IGNORE_CONFIGURED_ENDPOINT_URLS ?? '')) return ofAmazon;
  const ofService = given(env[`AWS_ENDPOINT_URL_${service.toUpperCase()}`]);
  return ofService ?? given(env.AWS_ENDPOINT_URL) ?? ofAmazon;
}

function bucketUrlOf(endpoint: string, bucket: string): URL {
  const named = endpoint.replace(BUCKET_IN_HOST, bucket);
  if (!/^https?:\/\//i.test(named) || !URL.canParse(named)) {
    throw wrong('the S3 endpoint must be a URL, such as https://HOST');
  }
  const url = new URL(named);
  if (url.username !== '' || url.password !== '')
    throw wrong('the S3 endpoint URL must not contain a user name or password');
  if (named === endpoint) url.pathname = `${url.pathname.replace(/\/+$/, '')}/${bucket}`;
  return url;
}

/** Chooses the source of credentials in the order of Amazon's own clients. */
function credentialsOf(url: string, region: string, options: S3Options): CredentialSource {
  const { env } = process;
  // Take the access key and its secret both from the options or both from the environment. Mixing the two sources would
  // give an authentication error that is hard to explain.
  const own = options.accessKeyId !== undefined || options.secretAccessKey !== undefined;
  const accessKeyId = own ? options.accessKeyId : given(env.AWS_ACCESS_KEY_ID);
  const secretAccessKey = own ? options.secretAccessKey : given(env.AWS_SECRET_ACCESS_KEY);
  if (accessKeyId !== undefined && secretAccessKey !== undefined) {
    const sessionToken = (own ? options.sessionToken : given(env.AWS_SESSION_TOKEN)) ?? '';
    return { kind: 'keys', accessKeyId, secretAccessKey, sessionToken };
  }
  // Amazon's clients prefer a profile to a role, so ignoring the profile would mean acting under another identity.
  const profile = given(env.AWS_PROFILE) ?? 'default';
  if (profile !== 'default') return { kind: 'refused', error: unsupportedProfile(url) };
  // Half a key is a mistake, and no reason to act under another identity.
  const hasNoKey = accessKeyId === undefined && secretAccessKey === undefined;
  const source = hasNoKey ? (webIdentity(region) ?? containerAgent()) : undefined;
  if (source !== undefined) return source;
  throw wrong(
    `${url} needs credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY in the environment, or pass the options s3.accessKeyId and s3.secretAccessKey`,
  );
}

function unsupportedProfile(url: string): QuorateError {
  return wrong(
    `${url} needs credentials, but AWS_PROFILE is not supported, because Quorate does not read the files in ~/.aws. ` +
      `Put the profile's key into the environment with: eval "$(aws configure export-credentials --format env)". To use the role of this container instead, unset AWS_PROFILE`,
  );
}

function webIdentity(region: string): CredentialSource | undefined {
  const { env } = process;
  const [tokenFile, role] = [env.AWS_WEB_IDENTITY_TOKEN_FILE, env.AWS_ROLE_ARN].map(given);
  if (tokenFile === undefined || role === undefined) return undefined;
  const endpoint = endpointOf('sts', region);
  const setting = 'the endpoint of STS (AWS_ENDPOINT_URL_STS, or else AWS_ENDPOINT_URL)';
  if (endpoint.includes(BUCKET_IN_HOST))
    throw wrong(`${setting} must not contain ${BUCKET_IN_HOST}`);
  const url = serviceUrl(endpoint, setting);
  const session = given(env.AWS_ROLE_SESSION_NAME) ?? 'quorate';
  return { kind: 'web-identity', url, role, session, tokenFile };
}

function containerAgent(): CredentialSource | undefined {
  const { env } = process;
  const path = given(env.AWS_CONTAINER_CREDENTIALS_RELATIVE_URI);
  const address =
    path === undefined
      ? given(env.AWS_CONTAINER_CREDENTIALS_FULL_URI)
      : `${ECS_AGENT}/${path.replace(/^\//, '')}`;
  if (address === undefined) return undefined;
  return {
    kind: 'container',
    url: serviceUrl(address, 'AWS_CONTAINER_CREDENTIALS_FULL_URI'),
    token: given(env.AWS_CONTAINER_AUTHORIZATION_TOKEN),
    tokenFile: given(env.AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE),
  };
}

/** Refuses an address to which tokens and credentials would cross a network unencrypted. */
function serviceUrl(address: string, variable: string): URL {
  const url = URL.canParse(address) ? new URL(address) : undefined;
  const isLocal = url?.protocol === 'http:' && LOCAL_AGENT.test(url.hostname);
  if (url !== undefined && (isLocal || url.protocol === 'https:')) return url;
  throw wrong(`${variable} must be an https URL, or an http URL of an agent on this host`);
}

/** Amazon's regions in China and in its European Sovereign Cloud have domains of their own. */
function domainOf(region: string): string {
  if (region.startsWith('cn-')) return 'amazonaws.com.cn';
  return region.startsWith('eusc-') ? 'amazonaws.eu' : 'amazonaws.com';
}

/** Treats an empty variable as unset, because scripts often clear variables that way. */
function given(variable: string | undefined): string | undefined {
  return variable?.trim() || undefined;
}

function wrong(message: string): QuorateError {
  return new QuorateError('OPTIONS', message);
}
