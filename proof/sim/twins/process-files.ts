import type { TemporaryFile } from '../../../src/common/base/index.ts';
import type { ReadStoredPage } from '../../../src/common/cluster/index.ts';
import {
  type DirectoryOptions,
  openTemporaryFile,
  PageFileReader,
} from '../../../src/common/platform/index.ts';
import type { SimulatedDisk } from './disk.ts';
import { SimulatedSyncFiles } from './sync-files.ts';

/** The product's page reads and temporary files, for one process on a simulated disk. They are encrypted if the disk is. */
export class ProcessFiles {
  readonly #directory: DirectoryOptions;
  readonly #files: SimulatedSyncFiles;

  constructor(disk: SimulatedDisk) {
    this.#directory = { dir: disk.path, encryptionKey: disk.encryptionKey };
    this.#files = new SimulatedSyncFiles(disk);
  }

  /** Returns what one thread reads the page file with, and the pages in this process's temporary files. */
  pageReader(): ReadStoredPage {
    return new PageFileReader(this.#directory, { files: this.#files }).read;
  }

  readonly temporaryFile = (): TemporaryFile => openTemporaryFile(this.#directory, this.#files);
}

/** Creates temporary files, and counts those that are open. */
export class CountedFiles {
  readonly #files: ProcessFiles;
  readonly #open = new Set<TemporaryFile>();

  constructor(files: ProcessFiles) {
    this.#files = files;
  }

  get open(): number {
    return this.#open.size;
  }

  readonly create = (): TemporaryFile => {
    const file = this.#files.temporaryFile();
    this.#open.add(file);
    return {
      ...file,
      close: () => {
        this.#open.delete(file);
        file.close();
      },
    };
  };
}
