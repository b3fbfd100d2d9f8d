import fs, { type CopyOptions, type PathLike, type ReadStream, type RmOptions } from 'node:fs';
import nodeModule from 'node:module';
import process from 'node:process';
import { types } from 'node:util';
import { QuorateError } from '../../common/base/index.ts';
import { isPlaceholder, isPlaceholderContent } from '../../common/platform/index.ts';
import { noteDeletion } from '../bridge/index.ts';
import { wrap } from './intercept-function.ts';

type FileArguments = [path: PathLike, ...rest: unknown[]];
type DeleteArguments = [path: PathLike, options?: RmOptions];
type MoveArguments = [from: PathLike, to: PathLike, ...rest: unknown[]];
type WriteOptions = { readonly flag?: unknown } | null;
type WriteArguments = [path: PathLike, data: unknown, options?: WriteOptions, ...rest: unknown[]];
type CopyArguments = [from: PathLike, to: PathLike, options?: CopyOptions, ...rest: unknown[]];

/**
 * Makes `node:fs` fail where a program copies a placeholder or reads its bytes, which it would take for a backup. Reading
 * it as text works, since no database survives that. Reads are judged by their result, so they need no further I/O.
 * Renaming one fails too, because the data would stay under the old name, and so does replacing one, which would pass
 * for a restore. Deleting or emptying one works, but is noted.
 */
export function guardPlaceholders(): void {
  guardCopies();
  guardReads();
  guardWrites();
  guard<MoveArguments>('rename', (from, to) => {
    if (isPlaceholder(from)) throw notMovable(from);
    checkReplaced(to);
  });
  watchDeletions();
  nodeModule.syncBuiltinESMExports();
}

/** Makes all three forms of a function fail, each in its own way, if `check` throws. */
function guard<Args extends unknown[]>(method: string, check: (...args: Args) => void): void {
  const checked = (call: (...args: Args) => unknown, ...args: Args): unknown => {
    check(...args);
    return call(...args);
  };
  wrap<Args>(fs, `${method}Sync`, checked);
  wrap<Args>(fs.promises, method, async (call, ...args) => checked(call, ...args));
  wrap<Args>(fs, method, (call, ...args) => {
    const callback = args.at(-1);
    try {
      check(...args);
    } catch (error) {
      if (typeof callback === 'function') return process.nextTick(callback, error);
    }
    return call(...args);
  });
}

/** Node's asynchronous `rm` calls `fs.unlink` for each file, so its directories need no blocking search. */
function watchDeletions(): void {
  guard<FileArguments>('unlink', (path) => noteDeletion(path, false));
  wrap<DeleteArguments>(fs, 'rmSync', (remove, path, options) => {
    noteDeletion(path, options?.recursive === true);
    return remove(path, options);
  });
  guard<FileArguments>('truncate', (path) => noteEmptying(path));
  guard<FileArguments>('open', (path, flags) => {
    if (truncates(flags)) noteEmptying(path);
  });
}

/** Unlike a deletion, this reaches the target of a link. */
function noteEmptying(path: PathLike): void {
  if (isPlaceholder(path)) noteDeletion(fs.realpathSync(path), false);
}

function guardCopies(): void {
  guard<MoveArguments>('copyFile', (from, to, mode) => {
    if (isPlaceholder(from)) throw notABackup(from);
    const overwrites = typeof mode !== 'number' || (mode & fs.constants.COPYFILE_EXCL) === 0;
    if (overwrites && isPlaceholder(to)) throw notARestore(to);
  });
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
        if (isCopied) checkCopy(from, to, options?.force !== false);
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

function guardWrites(): void {
  guard<WriteArguments>('writeFile', (path, data, options) => {
    if (!truncates(options?.flag ?? 'w') || !isPlaceholder(path)) return;
    const content = typeof data === 'string' ? Buffer.from(data) : data;
    if (types.isArrayBufferView(content) && content.byteLength === 0) noteEmptying(path);
    // A program that reads all its files as text may write them back.
    else if (!isPlaceholderContent(content)) throw notARestore(path);
  });
  wrap<[path: PathLike, options?: unknown]>(fs, 'createWriteStream', (create, path, options) => {
    if (!truncates(Object(options).flags ?? 'w') || !isPlaceholder(path))
      return create(path, options);
    const open = (...args: unknown[]): void =>
      process.nextTick(Object(args.at(-1)), notARestore(path));
    return create(path, { fs: { ...fs, open } });
  });
}

/** Whether opening an existing file with these flags empties it. */
function truncates(flags: unknown): boolean {
  if (typeof flags !== 'number') return flags === 'w' || flags === 'w+';
  return (flags & (fs.constants.O_TRUNC | fs.constants.O_EXCL)) === fs.constants.O_TRUNC;
}

function checkCopy(from: PathLike, to: PathLike, overwrites: boolean): void {
  if (isPlaceholder(from)) throw notABackup(from);
  if (overwrites) checkReplaced(to);
}

/** `rename` and `cp` replace a link itself, and leave its target as it is. */
function checkReplaced(path: PathLike): void {
  if (isPlaceholder(path) && !fs.lstatSync(path).isSymbolicLink()) throw notARestore(path);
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

function notARestore(path: PathLike): QuorateError {
  return new QuorateError(
    'NOT_SUPPORTED',
    `${path} is only the placeholder of a Quorate database, so replacing it would change none of its data: use the command quorate restore, or leave the file out of QUORATE_FILES`,
  );
}

function notMovable(path: PathLike): QuorateError {
  return new QuorateError(
    'NOT_SUPPORTED',
    `${path} is only the placeholder of a Quorate database, so renaming it would move none of its data: use the command quorate copy, or leave the file out of QUORATE_FILES`,
  );
}
