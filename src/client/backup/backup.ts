import {
  type Clock,
  type Connection,
  DecodeError,
  hangUp,
  QuorateError,
  type Random,
  type Timer,
  withResolvers,
} from '../../common/base/index.ts';
import { DumpDecoder, encodeClientRequest } from '../../common/wire/index.ts';
import type { Call } from '../call.ts';
import { connectionLost, NotAnswered } from '../errors.ts';
import { HANDSHAKE } from '../links/plain-connection.ts';
import { plainFailure } from '../links/plain-failure.ts';
import type { BackupOptions } from '../types.ts';
import { BackupFile, type FilePlace } from './file.ts';

/** A node that sends nothing for this long, while this side reads, is given up. */
const SILENCE_MS = 30_000;

export interface BackupSource {
  readonly address: string;
  readonly database: string;
  /** A new connection without any messages. */
  readonly connection: Connection;
}

/**
 * Requests a node's present copy of a database, and writes it into a file as it arrives (client-protocol.md §8.12).
 * Resolves to the number of its pages. Throws DATABASE_NOT_FOUND, CONNECTION_LOST, the errors of `BackupFile`, and the
 * reason if the call ended.
 */
export async function receiveBackup(
  source: BackupSource,
  place: () => Promise<FilePlace>,
  call: Call,
  platform: { readonly clock: Clock; readonly random: Random },
  progress: BackupOptions['progress'],
): Promise<number> {
  let transfer: Transfer | undefined;
  const listener = { callEnded: (reason: QuorateError) => transfer?.fail(reason) };
  call.listeners.add(listener);
  let file: BackupFile | undefined;
  try {
    file = await BackupFile.create(await place(), platform.random.uint32().toString(36));
    call.check();
    transfer = new Transfer(source, file, platform.clock, progress);
    const pages = await transfer.pages;
    await file.finish(pages);
    progress?.(pages, pages);
    return pages;
  } catch (error) {
    await file?.discard();
    throw error instanceof NotAnswered ? (error.ended ?? connectionLost(error)) : error;
  } finally {
    call.listeners.delete(listener);
    if (transfer === undefined) hangUp(source.connection);
    else transfer.stop();
  }
}

class Transfer {
  readonly #outcome = withResolvers<number>();
  readonly pages = this.#outcome.promise;
  readonly #source: BackupSource;
  readonly #file: BackupFile;
  readonly #clock: Clock;
  #silence: Timer | undefined;
  #heardAt: number;
  #isPaused = false;
  #isOver = false;
  #totalPages = 0;
  #toldPages = 0;

  constructor(
    source: BackupSource,
    file: BackupFile,
    clock: Clock,
    progress: BackupOptions['progress'],
  ) {
    this.#source = source;
    this.#file = file;
    this.#clock = clock;
    this.#heardAt = clock.now();
    // This promise may reject before anybody waits for it.
    this.pages.catch(() => undefined);
    const decoder = this.#newDecoder();
    const { connection, address, database } = source;
    connection.start({
      data: (bytes) => {
        if (this.#isOver) return;
        this.#heardAt = clock.now();
        try {
          decoder.write(bytes);
          this.#tell(progress);
        } catch (error) {
          this.fail(error instanceof DecodeError ? malformed(address, error) : error);
          return;
        }
        void this.#pauseIfBehind();
      },
      close: (reason) => {
        if (!this.#isOver) this.fail(lost(address, reason));
      },
    });
    connection.write(HANDSHAKE);
    connection.write(encodeClientRequest({ type: 'dump', name: database }));
    this.#watchSilence();
  }

  #newDecoder(): DumpDecoder {
    const { database } = this.#source;
    return new DumpDecoder({
      refused: ({ code, message }) => {
        const failure = plainFailure(code, message, false);
        this.fail(failure.code === 'DATABASE_NOT_FOUND' ? notFound(database) : failure);
      },
      absent: () => this.fail(notFound(database)),
      begin: (pages) => {
        this.#totalPages = pages;
      },
      page: (pageNumber, image) => this.#file.add(pageNumber, image),
      end: (pages) => {
        this.#totalPages = pages;
        this.#end(() => this.#outcome.resolve(pages));
      },
    });
  }

  fail(error: unknown): void {
    this.#end(() =>
      this.#outcome.reject(error instanceof Error ? error : new Error(String(error))),
    );
  }

  stop(): void {
    this.#isOver = true;
    this.#silence?.cancel();
    this.#source.connection.destroy();
  }

  #end(settle: () => void): void {
    if (this.#isOver) return;
    this.stop();
    settle();
  }

  #tell(progress: BackupOptions['progress']): void {
    const { writtenPages } = this.#file;
    const done = Math.min(writtenPages, this.#totalPages);
    if (progress === undefined || done === this.#toldPages) return;
    this.#toldPages = done;
    progress(done, this.#totalPages);
  }

  async #pauseIfBehind(): Promise<void> {
    const { backlog } = this.#file;
    if (backlog === undefined || this.#isPaused || this.#isOver) return;
    const { connection } = this.#source;
    this.#isPaused = true;
    connection.pause();
    await backlog;
    this.#isPaused = false;
    this.#heardAt = this.#clock.now();
    connection.resume();
  }

  #watchSilence(): void {
    this.#silence = this.#clock.after(SILENCE_MS, () => {
      const silentMs = this.#clock.now() - this.#heardAt;
      if (this.#isPaused || silentMs < SILENCE_MS) this.#watchSilence();
      else this.fail(lost(this.#source.address, new Error(`nothing came for ${silentMs} ms`)));
    });
  }
}

export function notFound(database: string): QuorateError {
  return new QuorateError('DATABASE_NOT_FOUND', `there is no database ${database}`);
}

function malformed(address: string, error: DecodeError): QuorateError {
  return new QuorateError('PROTOCOL', `${address} sent a dump that is none: ${error.message}`, {
    cause: error,
  });
}

function lost(address: string, reason: Error | undefined): QuorateError {
  const why = reason === undefined ? 'it ended the connection' : reason.message;
  return new QuorateError('CONNECTION_LOST', `${address} did not send all of the backup: ${why}`, {
    retryable: true,
    cause: reason,
  });
}
