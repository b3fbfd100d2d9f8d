import { writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import {
  type Clock,
  type DiskFile,
  isError,
  QuorateError,
  type Random,
} from '../../common/base/index.ts';
import { sleep } from '../../common/platform/index.ts';
import { isTransient, type S3Answer, s3Failure } from './s3-failure.ts';
import { encodeXml, field, isDocument } from './s3-xml.ts';
import { temporaryFailure } from './temporary-directory.ts';

const MEGABYTE = 1024 * 1024;
/** Minimum part size of a multipart upload. Parts limit memory use and the data resent after a failure. */
const PART_BYTES = 16 * MEGABYTE;
/** Maximum number of parts in a multipart upload. Amazon S3 accepts 10,000, but the provider Scaleway only 1,000. */
const PARTS_MAX = 1_000;
/** Time limit for a request and its response. A request with a body also gets the time to send it at 60 KB/s. */
const REQUEST_MS = 30_000;
const BYTES_PER_MS = 60;
/** A server that is silent while it joins the parts of an upload gets the time to do so at 1 MB/s. */
const JOINED_BYTES_PER_MS = 1_000;
/** Time limit for continuing a download, and the longest silence while parts are joined. */
const LONG_REQUEST_MS = 300_000;
/** Time limit for aborting an upload on the server. It is short because the node may be shutting down. */
const ABORT_UPLOAD_MS = 3_000;
/** Number of keys in a partial listing. The files of any number of databases may follow the few that are wanted. */
const PARTIAL_KEYS = 20;
const ATTEMPTS = 6;
const FIRST_PAUSE_MS = 200;

export interface S3Request {
  readonly method: 'GET' | 'PUT' | 'POST' | 'DELETE';
  /** The whole key of the object; undefined = the request is about the bucket. */
  readonly key: string | undefined;
  readonly query: Readonly<Record<string, string>>;
  readonly body?: Uint8Array<ArrayBuffer> | undefined;
  readonly headers?: Readonly<Record<string, string>>;
  readonly signal?: AbortSignal | undefined;
  readonly timeoutMs: number;
  /** True if `timeoutMs` limits only silence, and so starts again whenever a part of the response arrives. */
  readonly limitsSilence?: boolean;
  /** True if the body of a successful response is wanted as `stream`, and not as `text`. */
  readonly isStream?: boolean;
}

export interface S3Response extends S3Answer {
  readonly stream?: AsyncIterable<Uint8Array> | undefined;
}

/** Carries requests to one bucket. */
export interface S3Transport {
  /** Name of the server, for messages. */
  readonly host: string;
  /** What may be the reason if the server cannot be reached. */
  readonly hint?: string | undefined;
  /** Makes one attempt. Rejects if no response arrives in time, or its body is shorter than announced. */
  send(request: S3Request): Promise<S3Response>;
}

/** In place of an object's ETag: the server has named none. */
export const NO_TAG = '';

export interface S3ClientOptions {
  readonly bucket: string;
  /** Prefix of all keys: '' or a text with a slash at its end. */
  readonly prefix: string;
  readonly transport: S3Transport;
  readonly clock: Clock;
  readonly random: Random;
  /** Files that are larger are uploaded in parts. Default: 16 MiB. */
  readonly partBytes?: number;
  /** Number of attempts at a request that fails temporarily. Default: 6. */
  readonly attempts?: number | undefined;
}

interface RequestOptions extends Partial<Omit<S3Request, 'method' | 'key'>> {
  /**
   * Whether a response with a status of 2xx is the documented success. The status alone proves nothing: a slow
   * operation sends it early, and may then send an error or break off; and a proxy may answer in the server's place.
   */
  isSuccess(response: S3Response): boolean;
}

export interface S3Object {
  /** The object's key without the configured prefix. */
  readonly key: string;
  readonly bytes: number;
  /** The object's ETag, which changes with its content, or `NO_TAG`. */
  readonly tag: string;
}

/** The few S3 calls that backups need, for any provider. Keys are relative to the prefix. Methods throw S3_FAILED. */
export class S3Client {
  readonly #options: S3ClientOptions;
  /** Bucket and prefix, for messages. */
  readonly #url: string;

  constructor(options: S3ClientOptions) {
    this.#options = options;
    this.#url = `s3://${options.bucket}/${options.prefix}`;
  }

  /** Returns only keys that begin with `below`. With `after`, returns only the first few keys behind it. */
  async list(signal?: AbortSignal, below = '', after?: string): Promise<readonly S3Object[]> {
    const { prefix } = this.#options;
    const query = {
      prefix: `${prefix}${below}`,
      ...(after !== undefined && {
        'start-after': `${prefix}${after}`,
        'max-keys': String(PARTIAL_KEYS),
      }),
    };
    const objects: S3Object[] = [];
    for await (const page of this.#pages(query, signal)) {
      objects.push(...page);
      // S3 may send a page with fewer keys than it was asked for, even none, although more follow.
      if (after !== undefined && objects.length >= PARTIAL_KEYS) break;
    }
    return objects;
  }

  /** Returns what precedes the first slash in the keys, each name once. */
  async listFolders(signal?: AbortSignal): Promise<readonly string[]> {
    const names = new Set<string>();
    for await (const page of this.#pages({ prefix: this.#options.prefix, delimiter: '/' }, signal))
      for (const { key } of page) if (key.indexOf('/') > 0) names.add(key.split('/')[0]);
    return [...names];
  }

  /** Yields the pages of a listing. A common prefix appears as an empty object. */
  async *#pages(
    filter: S3Request['query'],
    signal: AbortSignal | undefined,
  ): AsyncGenerator<readonly S3Object[]> {
    const { prefix } = this.#options;
    const isSuccess = hasDocument('ListBucketResult');
    let token: string | undefined;
    do {
      const query = {
        'list-type': '2',
        'encoding-type': 'url',
        ...filter,
        ...(token === undefined ? {} : { 'continuation-token': token }),
      };
      const { text } = await this.#request('GET', undefined, { query, signal, isSuccess });
      const isEncoded = field(text, 'EncodingType') === 'url';
      yield [...text.matchAll(/<(Contents|CommonPrefixes)>(.*?)<\/\1>/gs)].map(
        ([, kind, object]) => {
          const listed = field(object, kind === 'Contents' ? 'Key' : 'Prefix');
          const key = isEncoded ? decodeURIComponent(listed.replaceAll('+', '%20')) : listed;
          return {
            key: key.slice(prefix.length),
            bytes: Number(field(object, 'Size')),
            tag: unquoted(field(object, 'ETag')),
          };
        },
      );
      const isCut = field(text, 'IsTruncated') === 'true';
      const next = isCut ? field(text, 'NextContinuationToken') : undefined;
      if (next !== undefined && (next === '' || next === token)) {
        throw this.#failed(
          'the server returned a truncated object listing without a new continuation token',
        );
      }
      token = next;
    } while (token !== undefined);
  }

  /** Reads a text. An empty response counts only with a tag, which shows that the object itself is empty. */
  async get(key: string, signal?: AbortSignal): Promise<string> {
    const isSuccess = (response: S3Response): boolean => !isEmpty(response) || hasTag(response);
    return (await this.#request('GET', key, { signal, isSuccess })).text;
  }

  /** Resolves to the `tag` of the stored object. */
  async put(key: string, body: Uint8Array<ArrayBuffer>, signal?: AbortSignal): Promise<string> {
    const { headers } = await this.#request('PUT', key, { body, signal, isSuccess: hasTag });
    return unquoted(headers.get('etag') ?? NO_TAG);
  }

  async delete(key: string, signal?: AbortSignal): Promise<void> {
    await this.#request('DELETE', key, { signal, isSuccess: isEmpty });
  }

  /** Sends a file of any size. The object appears only when it is complete. Resolves to its `tag`, or `NO_TAG`. */
  async upload(key: string, file: DiskFile, size: number, signal: AbortSignal): Promise<string> {
    const partBytes = partBytesFor(size, this.#options.partBytes);
    if (size <= partBytes) return await this.put(key, await part(file, 0, size), signal);
    const begun = await this.#request('POST', key, {
      query: { uploads: '' },
      signal,
      isSuccess: hasDocument('InitiateMultipartUploadResult'),
    });
    const uploadId = field(begun.text, 'UploadId');
    if (uploadId === '')
      throw this.#failed('the server did not return an id for the multipart upload');
    try {
      const tags: string[] = [];
      for (let at = 0; at < size; at += partBytes) {
        const body = await part(file, at, Math.min(partBytes, size - at));
        const query = { partNumber: String(tags.length + 1), uploadId };
        const sent = await this.#request('PUT', key, { query, body, signal, isSuccess: hasTag });
        tags.push(sent.headers.get('etag') ?? '');
      }
      const joining = this.#complete(key, uploadId, tags, size, signal);
      return await joining.catch(async (error: unknown) => {
        // A retry fails if an earlier attempt succeeded but its response was lost, so check whether the object exists.
        const found = await this.list(signal, key).catch(() => []);
        if (!found.some((object) => object.key === key && object.bytes === size)) throw error;
        return NO_TAG;
      });
    } catch (error) {
      await this.#abortUpload(key, uploadId);
      throw error;
    }
  }

  async #complete(
    key: string,
    uploadId: string,
    tags: readonly string[],
    size: number,
    signal: AbortSignal,
  ): Promise<string> {
    const parts = tags.map(
      (tag, i) => `<Part><PartNumber>${i + 1}</PartNumber><ETag>${encodeXml(tag)}</ETag></Part>`,
    );
    const { text } = await this.#request('POST', key, {
      query: { uploadId },
      body: Buffer.from(`<CompleteMultipartUpload>${parts.join('')}</CompleteMultipartUpload>`),
      headers: { 'content-type': 'application/xml' },
      signal,
      timeoutMs: Math.min(LONG_REQUEST_MS, REQUEST_MS + size / JOINED_BYTES_PER_MS),
      // Amazon sends white space for as long as it works.
      limitsSilence: true,
      isSuccess: hasDocument('CompleteMultipartUploadResult'),
    });
    return unquoted(field(text, 'ETag'));
  }

  /** Tries to remove the parts of an upload, which would cost money without appearing in any listing. */
  async #abortUpload(key: string, uploadId: string): Promise<void> {
    const limit = new AbortController();
    const timer = this.#options.clock.after(ABORT_UPLOAD_MS, () => limit.abort());
    const options = { query: { uploadId }, signal: limit.signal, isSuccess: isEmpty };
    await this.#request('DELETE', key, options).catch(() => undefined);
    timer.cancel();
  }

  /** Writes an object into a new file. */
  async download(key: string, path: string, signal?: AbortSignal): Promise<void> {
    await writeFile(path, this.read(key, signal), { mode: 0o600 }).catch((error: unknown) => {
      throw temporaryFailure(error, dirname(path));
    });
  }

  /** Reads an object of any size. After a broken connection, it continues at the same position. */
  async *read(key: string, signal?: AbortSignal): AsyncGenerator<Uint8Array> {
    // The caller checks the content, by its hash or by decoding it.
    const options = { signal, isStream: true, isSuccess: () => true };
    let delivered = 0;
    for (let attempt = 1; ; attempt++) {
      // The first request has the usual limit, so that a lost one does not hold up the checks of the archive for minutes.
      const resumed = delivered > 0 && {
        headers: { range: `bytes=${delivered}-` },
        timeoutMs: LONG_REQUEST_MS,
      };
      const { status, stream } = await this.#request('GET', key, { ...options, ...resumed });
      // A server may ignore the range, and send the whole object again.
      let at = status === 206 ? delivered : 0;
      try {
        for await (const chunk of stream ?? []) {
          const fresh = chunk.subarray(delivered - at);
          at += chunk.length;
          if (fresh.length === 0) continue;
          delivered = at;
          attempt = 1;
          yield fresh;
        }
        return;
      } catch (error) {
        signal?.throwIfAborted();
        if (attempt >= ATTEMPTS) throw this.#unreachable(error);
        await this.#pause(attempt, signal);
      }
    }
  }

  /** Sends a request and returns the successful response. Retries after temporary failures. */
  async #request(
    method: S3Request['method'],
    key: string | undefined,
    { isSuccess, ...options }: RequestOptions,
  ): Promise<S3Response> {
    const { prefix, transport, attempts = ATTEMPTS } = this.#options;
    const request: S3Request = {
      method,
      key: key === undefined ? undefined : `${prefix}${key}`,
      query: {},
      timeoutMs: REQUEST_MS + (options.body?.length ?? 0) / BYTES_PER_MS,
      ...options,
    };
    for (let attempt = 1; ; attempt++) {
      const isLast = attempt === attempts;
      const response = await transport.send(request).catch((error: unknown) => {
        options.signal?.throwIfAborted();
        const isRefused = error instanceof QuorateError && error.code === 'OPTIONS';
        if (isLast || isRefused) throw this.#unreachable(error);
      });
      if (response !== undefined) {
        const { status, text } = response;
        if (status < 300 && !isDocument(text, 'Error') && isSuccess(response)) return response;
        // An earlier attempt, whose response was lost, may have deleted the object.
        const isGone = status === 404 && field(text, 'Code') !== 'NoSuchBucket';
        if (method === 'DELETE' && isGone) return response;
        if (isLast || !isTransient(response)) throw s3Failure(this.#url, response);
      }
      await this.#pause(attempt, options.signal);
    }
  }

  #pause(attempt: number, signal: AbortSignal | undefined): Promise<void> {
    const { clock, random } = this.#options;
    return sleep(clock, FIRST_PAUSE_MS * 2 ** (attempt - 1) * (0.5 + random.float()), signal);
  }

  #unreachable(error: unknown): QuorateError {
    if (error instanceof QuorateError) return error;
    const cause = isError(error) && isError(error.cause) ? error.cause : error;
    const why = isError(cause) ? cause.message || cause.name : String(cause);
    const { host, hint } = this.#options.transport;
    return this.#failed(`the request to ${host} failed: ${why}${hint ? `. ${hint}` : ''}`);
  }

  #failed(why: string): QuorateError {
    return new QuorateError('S3_FAILED', `${this.#url}: ${why}`, { retryable: true });
  }
}

function hasDocument(root: string): RequestOptions['isSuccess'] {
  return ({ text }) => isDocument(text, root);
}

/** S3 names the version of every object or part that it stores. */
function hasTag({ headers }: S3Response): boolean {
  return headers.has('etag');
}

/** Some servers quote a tag in one kind of response and not in another. */
function unquoted(tag: string): string {
  return tag.replaceAll('"', '');
}

function isEmpty({ text }: S3Response): boolean {
  return text.trim() === '';
}

/** Returns the part size for a multipart upload. It is fixed per file, since some providers demand equal parts. */
export function partBytesFor(size: number, least: number = PART_BYTES): number {
  return size <= least * PARTS_MAX ? least : Math.ceil(size / PARTS_MAX / MEGABYTE) * MEGABYTE;
}

async function part(file: DiskFile, at: number, count: number): Promise<Uint8Array<ArrayBuffer>> {
  const bytes = new Uint8Array(count);
  if ((await file.read(at, bytes)) === count) return bytes;
  throw new QuorateError('FILE_FAILED', 'a backup file was truncated while it was being uploaded');
}
