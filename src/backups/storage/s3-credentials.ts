import { readFile } from 'node:fs/promises';
import {
  type Clock,
  isError,
  messageOf,
  objectOf,
  printable,
  QuorateError,
  readJson,
  settingsText,
  text,
} from '../../common/base/index.ts';
import { systemClock, timeLimit, unlessAborted } from '../../common/platform/index.ts';
import type { CredentialSource, S3Credentials } from './s3-options.ts';
import { field } from './s3-xml.ts';

/** Temporary credentials are renewed this long before they expire, as Amazon's own clients do. */
const RENEW_MS = 300_000;
/** Minimum time between two attempts to renew credentials that are still valid. */
const RETRY_MS = 30_000;
const REQUEST_MS = 10_000;

interface TemporaryCredentials extends S3Credentials {
  /** In ms since 1970. */
  readonly expiresAt: number;
}

/** Provides the credentials for each request. Fetches temporary ones when they are first needed, and renews them. */
export class S3CredentialCache {
  readonly #source: CredentialSource;
  readonly #clock: Clock;
  #current: TemporaryCredentials | undefined;
  #renewAt = 0;
  #renewing: Promise<TemporaryCredentials> | undefined;

  constructor(source: CredentialSource, clock: Clock = systemClock) {
    this.#source = source;
    this.#clock = clock;
  }

  /** Throws S3_FAILED, and OPTIONS if the source is refused. */
  async get(signal?: AbortSignal): Promise<S3Credentials> {
    const source = this.#source;
    if (source.kind === 'keys') return source;
    if (source.kind === 'refused') throw source.error;
    if (this.#current !== undefined && this.#clock.wallMs() < this.#renewAt) return this.#current;
    this.#renewing ??= this.#renew(source).finally(() => {
      this.#renewing = undefined;
    });
    return await unlessAborted(this.#renewing, signal);
  }

  async #renew(source: Extract<CredentialSource, { url: URL }>): Promise<TemporaryCredentials> {
    try {
      this.#current = await (source.kind === 'container' ? ofContainer(source) : ofRole(source));
    } catch (error) {
      // While the service is down, the old credentials are good until they expire.
      if (this.#current === undefined || this.#clock.wallMs() >= this.#current.expiresAt) {
        const why = messageOf(isError(error) && isError(error.cause) ? error.cause : error);
        const message = `cannot get credentials for S3 from ${source.url.host}: ${why}`;
        throw new QuorateError('S3_FAILED', printable(message), { retryable: true });
      }
    }
    const { expiresAt } = this.#current;
    const retryAt = Math.min(this.#clock.wallMs() + RETRY_MS, expiresAt);
    this.#renewAt = Math.max(expiresAt - RENEW_MS, retryAt);
    return this.#current;
  }
}

const CONTAINER_ANSWER = objectOf({
  AccessKeyId: text(),
  SecretAccessKey: text(),
  Token: text(),
  Expiration: text(),
});

/** Asks the agent of ECS, or of EKS Pod Identity. */
async function ofContainer({
  url,
  token,
  tokenFile,
}: Extract<CredentialSource, { kind: 'container' }>): Promise<TemporaryCredentials> {
  const authorization = tokenFile === undefined ? token : await tokenIn(tokenFile);
  // Refuse such a token here, since the error of `fetch` would quote it.
  if (authorization !== undefined && /[^ -~]/.test(authorization))
    throw new Error('the authorization token has a line break or another invalid character');
  const headers = authorization === undefined ? {} : { authorization };
  const answer = readJson(await ask(url, { headers }), CONTAINER_ANSWER, invalidAnswer);
  return checked(answer.AccessKeyId, answer.SecretAccessKey, answer.Token, answer.Expiration);
}

/** Exchanges the token of a Kubernetes service account for the credentials of a role (AssumeRoleWithWebIdentity). */
async function ofRole({
  url,
  role,
  session,
  tokenFile,
}: Extract<CredentialSource, { kind: 'web-identity' }>): Promise<TemporaryCredentials> {
  const body = new URLSearchParams({
    Action: 'AssumeRoleWithWebIdentity',
    Version: '2011-06-15',
    RoleArn: role,
    RoleSessionName: session,
    WebIdentityToken: await tokenIn(tokenFile),
  });
  const xml = await ask(url, { method: 'POST', body });
  const [id, secret] = [field(xml, 'AccessKeyId'), field(xml, 'SecretAccessKey')];
  return checked(id, secret, field(xml, 'SessionToken'), field(xml, 'Expiration'));
}

/** Reads the file each time, since Kubernetes replaces the token before it expires. */
async function tokenIn(file: string): Promise<string> {
  return settingsText(await readFile(file)).trim();
}

async function ask(url: URL, request: RequestInit): Promise<string> {
  const signal = timeLimit(REQUEST_MS);
  const response = await fetch(url, { ...request, redirect: 'manual', signal });
  const answer = await response.text();
  if (response.status === 200) return answer;
  // Only the code is shown, since the rest of the answer may quote the token.
  throw new Error(/^\w{1,100}$/.exec(field(answer, 'Code'))?.[0] ?? `status ${response.status}`);
}

function checked(
  accessKeyId: string,
  secretAccessKey: string,
  sessionToken: string,
  expiration: string,
): TemporaryCredentials {
  const expiresAt = Date.parse(expiration);
  if (!accessKeyId || !secretAccessKey || Number.isNaN(expiresAt)) throw invalidAnswer();
  return { accessKeyId, secretAccessKey, sessionToken, expiresAt };
}

function invalidAnswer(): QuorateError {
  return new QuorateError('S3_FAILED', 'the answer does not contain credentials');
}
