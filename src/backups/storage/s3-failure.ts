import { printable, QuorateError } from '../../common/base/index.ts';
import { AccessRefused, MissingObject } from './unreadable.ts';

/** A response of an S3 server. */
export interface S3Answer {
  readonly status: number;
  readonly headers: Headers;
  readonly text: string;
  /** The credentials of the request, which no message may show. */
  readonly secrets?: readonly string[];
}

const CREDENTIALS =
  'check that AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_SESSION_TOKEN are valid for this provider';
const REGION = 'set the region of the bucket (--s3-region, AWS_REGION)';

/** Advice for common S3 errors, by error code. */
const REMEDIES: Readonly<Record<string, string>> = {
  AccessDenied:
    'allow this access key to list, read, write and delete objects under the prefix (s3:ListBucket, s3:GetObject, s3:PutObject, s3:DeleteObject)',
  InvalidAccessKeyId: CREDENTIALS,
  SignatureDoesNotMatch: CREDENTIALS,
  ExpiredToken: CREDENTIALS,
  InvalidToken: CREDENTIALS,
  NoSuchBucket: 'create the bucket, or choose another one',
  RequestTimeTooSkewed: 'correct the clock of this host',
  AuthorizationHeaderMalformed: REGION,
  PermanentRedirect: REGION,
  TemporaryRedirect: REGION,
  IllegalLocationConstraintException: REGION,
};

/** Statuses of a busy or interrupted server. */
const TRANSIENT_STATUSES: ReadonlySet<number> = new Set([408, 429, 500, 502, 503, 504]);
/** Error codes of a busy server or of data damaged in transit. They may come with any HTTP status. */
const TRANSIENT_CODES: ReadonlySet<string> = new Set([
  'RequestTimeout',
  'InternalError',
  'ServiceUnavailable',
  'SlowDown',
  'BadDigest',
  // S3 returns this code if another request for the same object was running, so a retry can succeed.
  'OperationAborted',
]);
const FAILURES: Readonly<Record<string, typeof QuorateError>> = {
  AccessDenied: AccessRefused,
  InvalidObjectState: AccessRefused,
  NoSuchKey: MissingObject,
};

/** Whether the same request may succeed a moment later. */
export function isTransient({ status, text }: S3Answer): boolean {
  const code = codeOf(text);
  const isCutOff = status < 300 && code === undefined;
  return isCutOff || TRANSIENT_STATUSES.has(status) || TRANSIENT_CODES.has(code ?? '');
}

function codeOf(answer: string): string | undefined {
  return /<Code>([^<]{1,100})<\/Code>/.exec(answer)?.[1];
}

/**
 * Creates an error with the server's answer and advice. The text never contains a secret of this client, even if the
 * server sent it back.
 */
export function s3Failure(url: string, response: S3Answer): QuorateError {
  const { status, headers, text: answer, secrets = [] } = response;
  const unexpected = status < 300 ? ' with an incomplete or unexpected response' : '';
  const code = codeOf(answer) ?? `status ${status}${unexpected}`;
  const [, message = ''] = /<Message>([^<]{1,500})/.exec(answer) ?? [];
  const region = headers.get('x-amz-bucket-region');
  const isElsewhere = status === 301 || status === 307 || status === 308;
  const remedy = REMEDIES[code] ?? (isElsewhere ? REGION : undefined);
  let text = message === '' ? code : `${code} (${message})`;
  if (remedy !== undefined) text += `; ${remedy}`;
  if (remedy === REGION && region) text += `: ${region}`;
  for (const secret of secrets) {
    if (secret) text = text.replaceAll(secret, '…');
  }
  const Failure = FAILURES[code] ?? QuorateError;
  return new Failure('S3_FAILED', printable(`${url}: ${text}`), {
    retryable: remedy === undefined,
  });
}
