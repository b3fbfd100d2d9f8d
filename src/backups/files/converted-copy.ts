import {
  closeSync,
  constants,
  existsSync,
  fstatSync,
  ftruncateSync,
  openSync,
  readSync,
  rmSync,
  writeSync,
} from 'node:fs';
import { chmod, copyFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { PAGE_SIZE_BYTES } from '../../common/base/index.ts';
import { type ByteFile, type PrivateFiles, runOnFile } from '../../core/engine/index.ts';
import { engineOptions, sqliteSettings } from '../../host/index.ts';
import { fileKind } from './file-kind.ts';

const JOURNALS = ['-wal', '-journal'];
const PAGE_SIZE_AT = 16;

/**
 * Returns a file with the committed data of a SQLite file, without a journal and with the cluster's page size. That is
 * the file itself, or a copy in `directory`, which must be empty. The original is only read.
 */
export async function convertedCopy(path: string, directory: string): Promise<string> {
  const journals = JOURNALS.filter((suffix) => existsSync(path + suffix));
  if (journals.length === 0 && !hasOtherPageSize(path)) return path;
  const copy = join(directory, 'copy');
  for (const suffix of ['', ...journals]) {
    await copyFile(path + suffix, copy + suffix);
    await chmod(copy + suffix, 0o600);
  }
  const options = engineOptions(sqliteSettings({ dir: directory }));
  const run = (script: string): void => runOnFile(options, filesIn(directory), 'copy', script);
  run('SELECT count(*) FROM sqlite_schema; PRAGMA journal_mode = DELETE');
  if (!hasOtherPageSize(copy)) return copy;
  run(`PRAGMA page_size = ${PAGE_SIZE_BYTES}; VACUUM INTO 'resized'`);
  return join(directory, 'resized');
}

function hasOtherPageSize(path: string): boolean {
  const head = Buffer.alloc(PAGE_SIZE_AT + 2);
  const descriptor = openSync(path, 'r');
  try {
    readSync(descriptor, head);
  } finally {
    closeSync(descriptor);
  }
  return fileKind(head) === 'database' && head.readUInt16BE(PAGE_SIZE_AT) !== PAGE_SIZE_BYTES;
}

/** A journal can name another file, which must not lead SQLite out of the directory. */
function filesIn(directory: string): PrivateFiles {
  const pathOf = (name: string): string => join(directory, basename(name));
  return {
    open: (name) => openFile(pathOf(name)),
    remove: (name) => rmSync(pathOf(name), { force: true }),
    // A journal is hot only while the super-journal that it names exists, and that stays beside the original.
    exists: (name) => existsSync(name === basename(name) ? pathOf(name) : name),
  };
}

function openFile(path: string): ByteFile {
  const descriptor = openSync(path, constants.O_RDWR | constants.O_CREAT, 0o600);
  return {
    get size() {
      return fstatSync(descriptor).size;
    },
    read: (offset, target) => readSync(descriptor, target, 0, target.length, offset),
    write(offset, heap, from, count) {
      for (let done = 0; done < count; )
        done += writeSync(descriptor, heap, from + done, count - done, offset + done);
    },
    truncate: (size) => ftruncateSync(descriptor, size),
    close: () => closeSync(descriptor),
  };
}
