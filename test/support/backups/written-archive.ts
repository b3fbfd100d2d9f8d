import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { findRestorePoint, type RestorePoint } from '../../../src/backups/restore/restore-point.ts';
import { openSource, type RestoreTarget } from '../../../src/backups/storage/catalogue.ts';
import { DirectoryStorage } from '../../../src/backups/storage/directory-storage.ts';
import { logFileName } from '../../../src/backups/storage/log-files.ts';
import {
  type Anchor,
  backupName,
  MANIFEST,
  type Manifest,
  manifestText,
} from '../../../src/backups/storage/manifest.ts';
import { type Entry, term } from '../../../src/common/base/index.ts';
import { encodeFrames } from '../../../src/common/wire/index.ts';
import { encodeRun, entryChecksum } from '../../../src/core/log/index.ts';
import { directoryForTest } from '../temporary-directory.ts';

/** Returns the write that a history has at an index. */
export function entryOf(history: string, index: number): Entry {
  return {
    term: term(1),
    type: 'command',
    data: encodeFrames(history, [1], (_, page) => page.fill(index)),
  };
}

export function anchorOf(history: string, index: number): Anchor {
  return { index, checksum: entryChecksum(entryOf(history, index)) };
}

/** A backup directory that a test fills file by file. By default, entry N is from second N of 1970. */
export class WrittenArchive {
  readonly storage: DirectoryStorage = new DirectoryStorage(directoryForTest('archive'));

  addBackup(index: number, more: Partial<Manifest> = {}): Manifest {
    const databases = [{ name: 'app', file: 'app.sqlite', bytes: 4, sha256: '0'.repeat(64) }];
    const name = { time: index * 1_000, index, cluster: 'one' };
    const manifest = { ...name, period: 0, node: 'n1:1', databases, logAfter: index, ...more };
    const folder = join(this.storage.url, backupName(manifest));
    mkdirSync(folder);
    writeFileSync(join(folder, 'app.sqlite'), 'four');
    writeFileSync(join(folder, MANIFEST), manifestText(manifest));
    return manifest;
  }

  /** Returns the content of the file. */
  addLog(
    backup: Manifest,
    history: string,
    first: number,
    last: number,
    termAt = (_index: number) => 1,
  ): Uint8Array {
    const time = last * 1_000;
    const entries = Array.from({ length: last + 1 - first }, (_, i) => ({
      ...entryOf(history, first + i),
      term: term(termAt(first + i)),
    }));
    const content = gzipSync(encodeRun({ first, previousTerm: 1, time, entries }));
    writeFileSync(
      join(this.storage.url, backupName(backup), logFileName({ first, last, time })),
      content,
    );
    return content;
  }

  async restorePoint(at?: RestoreTarget, cluster?: string): Promise<RestorePoint> {
    const source = await openSource(this.storage.url, undefined);
    return await findRestorePoint({ ...source, cluster }, at, this.storage.url, undefined);
  }
}
