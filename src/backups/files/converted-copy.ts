import {
  closeSync,
  constants,
  existsSync,
  fstatSync,
  ftruncateSync,
  openSync,
  readSync,
  rmSync,
  statSync,
  writeSync,
} from 'node:fs';
import { chmod, copyFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { codeOf, messageOf, PAGE_SIZE_BYTES, QuorateError } from '../../common/base/index.ts';
import { type ByteFile, type PrivateFiles, runOnFile } from '../../core/engine/index.ts';
import { headerTextEncoding } from '../../core/pages/index.ts';
import { engineOptions, sqliteSettings } from '../../host/index.ts';
import { fileKind } from './file-kind.ts';
import { JOURNALS } from './file-state.ts';

const HEADER_BYTES = 100;
const PAGE_SIZE_AT = 16;
const UTF8 = 1;

export function needsConversion(path: string): boolean {
  return journalsOf(path).length > 0 || hasOtherPageSize(headerOf(path));
}

/**
 * Returns a copy of a SQLite file's committed data, without a journal and with the cluster's page size. `directory` must
 * be empty. The original is only read.
 */
export async function convertedCopy(path: string, directory: string): Promise<string> {
  const copy = join(directory, 'copy');
  for (const suffix of ['', ...journalsOf(path)]) {
    await copyFile(path + suffix, copy + suffix);
    await chmod(copy + suffix, 0o600);
  }
  const options = engineOptions(sqliteSettings({ dir: directory }));
  const run = (script: string): void => runOnFile(options, filesIn(directory), 'copy', script);
  // The first read rolls back a hot journal. This one does not parse the schema, which fails if that is in UTF-16.
  run('PRAGMA schema_version');
  const isReadable = headerTextEncoding(headerOf(copy)) <= UTF8;
  if (isReadable) run('PRAGMA journal_mode = DELETE');
  // SQLite leaves a journal that it does not need: one of PERSIST, or of a transaction that has not changed the file.
  for (const suffix of JOURNALS) rmSync(copy + suffix, { force: true });
  if (!isReadable || !hasOtherPageSize(headerOf(copy))) return copy;
  const resize = `PRAGMA page_size = ${PAGE_SIZE_BYTES}; VACUUM INTO 'resized'`;
  try {
    run(resize);
  } catch (error) {
    if (codeOf(error) !== 'SQLITE_ERROR') throw error;
    const text = `its page size cannot be changed here: ${messageOf(error)}. Run "${resize}" in the program that has created it, and import the new file`;
    throw new QuorateError('SQLITE_ERROR', text, { cause: error });
  }
  return join(directory, 'resized');
}

function journalsOf(path: string): string[] {
  return JOURNALS.filter((suffix) => statSync(path + suffix, { throwIfNoEntry: false })?.size);
}

function headerOf(path: string): Buffer {
  const header = Buffer.alloc(HEADER_BYTES);
  const descriptor = openSync(path, 'r');
  try {
    readSync(descriptor, header);
  } finally {
    closeSync(descriptor);
  }
  return header;
}

function hasOtherPageSize(header: Buffer): boolean {
  return fileKind(header) === 'database' && header.readUInt16BE(PAGE_SIZE_AT) !== PAGE_SIZE_BYTES;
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
      for (let done = 0; done < count;)
        done += writeSync(descriptor, heap, from + done, count - done, offset + done);
    },
    truncate: (size) => ftruncateSync(descriptor, size),
    close: () => closeSync(descriptor),
  };
}
