import fs, { type CopyOptions, type PathLike, type ReadStream, type RmOptions } from 'node:fs';
import nodeModule from 'node:module';
import process from 'node:process';
import { types } from 'node:util';
import { QuorateError } from '../../common/base/index.ts';
import { isPlaceholder, isPlaceholderContent } from '../../common/platform/index.ts';
import { noteDeletion } from '../bridge/index.ts';
import { wrap } from './intercept-function.ts';

type FileArguments = [path: PathLike, ...rest: unknown[]];
type DeleteArguments = [path: PathLike, options?: RmOptions, ...rest: unknown[]];
type Refusal = (path: PathLike) => QuorateError;
type CopyArguments = [from: PathLike, to: PathLike, options?: CopyOptions, ...rest: unknown[]];

/**
 * Makes `node:fs` fail where a program copies a placeholder or reads its bytes, which it would take for a backup. Reading
 * it as text works, since no database survives that. Reads are judged by their result, so they need no further I/O.
 * Renaming one fails too, because the data would stay under the old name. Deleting one works, but is noted.
 */
export function guardPlaceholders(): void {
  guardCopies();
  guardReads();
  guardSource('rename', notMovable);
  watchDeletions();
  nodeModule.syncBuiltinESMExports();
}

/** Makes all three forms of a function fail if their first argument is a placeholder. */
function guardSource(method: 'copyFile' | 'rename', refusal: Refusal): void {
  wrap<FileArguments>(fs, `${method}Sync`, (call, from, ...rest) =>
    call(checkedSource(from, refusal), ...rest),
  );
  wrap<FileArguments>(fs.promises, method, async (call, from, ...rest) =>
    call(checkedSource(from, refusal), ...rest),
  );
  wrap<FileArguments>(fs, method, (call, from, ...rest) => {
    const callback = rest.at(-1);
    if (typeof callback !== 'function' || !isPlaceholder(from)) return call(from, ...rest);
    return process.nextTick(callback, refusal(from));
  });
}

/** Node's asynchronous `rm` calls `fs.unlink` for each file, so its directories need no blocking search. */
function watchDeletions(): void {
  for (const [owner, method] of [
    [fs, 'unlink'],
    [fs, 'unlinkSync'],
    [fs.promises, 'unlink'],
    [fs, 'rmSync'],
  ] as const) {
    wrap<DeleteArguments>(owner, method, (remove, path, ...rest) => {
      noteDeletion(path, rest[0]?.recursive === true);
      return remove(path, ...rest);
    });
  }
}

function guardCopies(): void {
  guardSource('copyFile', notABackup);
  for (const [owner, method] of [
    [fs, 'cp'],
    [fs, 'cpSync'],
    [fs.promises, 'cp'],
  ] as const) {
    wrap<CopyArguments>(owner, method, (copy, from, to, options, ...rest) =>
      typeof options === 'function'
        ? copy(from, to, withCheck({}), options)
        : copy(from, to, withCheck(options), ...rest),
    );
  }
}

/** Checks each file of a directory that the program's own filter lets through. */
function withCheck(options: CopyOptions | undefined): CopyOptions {
  return {
    ...options,
    filter(from, to) {
      const check = (isCopied: boolean): boolean => {
        if (isCopied) checkedSource(from, notABackup);
        return isCopied;
      };
      const answer = options?.filter === undefined ? true : options.filter(from, to);
      return types.isPromise(answer) ? answer.then(check) : check(answer);
    },
  };
}

function guardReads(): void {
  wrap<FileArguments>(fs, 'readFileSync', (read, path, ...rest) =>
    checkedContent(path, read(path, ...rest)),
  );
  wrap<FileArguments>(fs.promises, 'readFile', async (read, path, ...rest) =>
    checkedContent(path, await read(path, ...rest)),
  );
  wrap<FileArguments>(fs, 'readFile', (read, path, ...rest) => {
    const callback = rest.at(-1);
    if (typeof callback !== 'function') return read(path, ...rest);
    return read(path, ...rest.slice(0, -1), (error: unknown, content: unknown) =>
      isPlaceholderContent(content) ? callback(notABackup(path)) : callback(error, content),
    );
  });
  const { push } = fs.ReadStream.prototype;
  fs.ReadStream.prototype.push = function (this: ReadStream, chunk, encoding) {
    const isFirst = this.bytesRead === chunk?.length;
    if (!isFirst || this.readableEncoding !== null || !isPlaceholderContent(chunk))
      return push.call(this, chunk, encoding);
    this.destroy(notABackup(this.path ?? 'this file'));
    return false;
  };
}

function checkedSource(path: PathLike, refusal: Refusal): PathLike {
  if (isPlaceholder(path)) throw refusal(path);
  return path;
}

function checkedContent(path: PathLike, content: unknown): unknown {
  if (isPlaceholderContent(content)) throw notABackup(path);
  return content;
}

function notABackup(path: PathLike): QuorateError {
  return new QuorateError(
    'NOT_SUPPORTED',
    `${path} is only the placeholder of a Quorate database, so a copy would have none of its data: use the driver's backup(), VACUUM INTO or scheduled backups, or leave the file out of QUORATE_FILES`,
  );
}

function notMovable(path: PathLike): QuorateError {
  return new QuorateError(
    'NOT_SUPPORTED',
    `${path} is only the placeholder of a Quorate database, so renaming it would move none of its data: use the command quorate copy, or leave the file out of QUORATE_FILES`,
  );
}
