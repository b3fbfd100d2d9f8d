import { createHash, getFips } from 'node:crypto';
import { setImmediate as yieldToEventLoop } from 'node:timers/promises';
import { AwsV4Signer } from 'aws4fetch';
import { timeLimit } from '../../common/platform/index.ts';
import type { S3Request, S3Response, S3Transport } from './s3-client.ts';
import { S3CredentialCache } from './s3-credentials.ts';
import type { S3Settings } from './s3-options.ts';
import { ignoredProxyNote } from './s3-proxy.ts';

const MEGABYTE = 1024 * 1024;

/** Signs S3 requests, and sends them over HTTP. */
export class S3Http implements S3Transport {
  readonly host: string;
  readonly hint: string | undefined;
  readonly #settings: S3Settings;
  readonly #credentials: S3CredentialCache;
  readonly #signingKeys = new Map<string, ArrayBuffer>();

  constructor(settings: S3Settings) {
    this.host = settings.bucketUrl.host;
    this.hint = ignoredProxyNote(settings.bucketUrl);
    this.#settings = settings;
    this.#credentials = new S3CredentialCache(settings.credentials);
  }

  async send(request: S3Request): Promise<S3Response> {
    const { method, key, query, body, headers, signal, isStream, timeoutMs, limitsSilence } =
      request;
    const { bucketUrl, region } = this.#settings;
    const url = new URL(bucketUrl);
    if (key !== undefined) {
      const path = key.split('/').map(encodeURIComponent).join('/');
      url.pathname = `${url.pathname.replace(/\/$/, '')}/${path}`;
    }
    url.search = new URLSearchParams(query).toString().replaceAll('+', '%20');
    const { accessKeyId, secretAccessKey, sessionToken } = await this.#credentials.get(signal);
    // The server verifies the request body against this SHA-256. Hashing a large body takes some milliseconds, so use
    // `crypto.subtle`, which works on another thread.
    const hash = await crypto.subtle.digest('SHA-256', body ?? new Uint8Array());
    const signer = new AwsV4Signer({
      method,
      url: url.href,
      headers: {
        ...headers,
        ...(method === 'PUT' && body !== undefined ? await md5Header(body) : {}),
        'x-amz-content-sha256': Buffer.from(hash).toString('hex'),
      },
      service: 's3',
      cache: this.#signingKeys,
      region,
      accessKeyId,
      secretAccessKey,
      sessionToken,
    });
    const signed = await signer.sign();
    const silence = limitsSilence === true ? silenceLimit(timeoutMs, signal) : undefined;
    const response = await fetch(url, {
      method,
      headers: signed.headers,
      body: body ?? null,
      // A signature is valid for one host only, so redirects are not followed.
      redirect: 'manual',
      signal: silence?.signal ?? timeLimit(timeoutMs, signal),
    });
    const answer = { status: response.status, headers: response.headers };
    if (isStream && response.ok) return { ...answer, text: '', stream: response.body ?? undefined };
    const secrets = [secretAccessKey, sessionToken, accessKeyId];
    const text = await (silence === undefined ? response.text() : textOf(response, silence));
    return { ...answer, text, secrets };
  }
}

interface SilenceLimit {
  readonly signal: AbortSignal;
  restart(): void;
}

/** Like `timeLimit`, but the time can be started again. */
function silenceLimit(ms: number, signal: AbortSignal | undefined): SilenceLimit {
  const limit = new AbortController();
  const abort = (): void =>
    limit.abort(new Error(`the server was silent for ${Math.round(ms / 1000)} s`));
  const timer = setTimeout(abort, ms).unref();
  return {
    signal: signal === undefined ? limit.signal : AbortSignal.any([signal, limit.signal]),
    restart: () => void timer.refresh(),
  };
}

async function textOf({ body }: Response, silence: SilenceLimit): Promise<string> {
  const chunks: Uint8Array[] = [];
  silence.restart();
  for await (const chunk of body ?? []) {
    chunks.push(chunk);
    silence.restart();
  }
  return new TextDecoder().decode(Buffer.concat(chunks));
}

/**
 * Returns the Content-MD5 header, which buckets with Object Lock require (some servers refuse newer checksums). It is
 * hashed in pieces so as not to block the application's thread. In FIPS mode, which forbids MD5, there is no header.
 */
async function md5Header(body: Uint8Array): Promise<Readonly<Record<string, string>>> {
  if (getFips() === 1) return {};
  const hash = createHash('md5');
  for (let at = 0; at < body.length; at += MEGABYTE) {
    hash.update(body.subarray(at, at + MEGABYTE));
    await yieldToEventLoop();
  }
  return { 'content-md5': hash.digest('base64') };
}
