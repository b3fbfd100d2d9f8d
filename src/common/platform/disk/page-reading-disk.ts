import {
  type Disk,
  type DiskFile,
  DiskLayer,
  type Logger,
  type OpenMode,
} from '../../base/index.ts';
import { PAGES_NAME } from '../../cluster/index.ts';
import { Shortages } from '../files/shortages.ts';
import type { PageFileReader } from './page-file-reader.ts';

/**
 * A directory in which no page is written to the page file before `reader` has that file open. So a state machine on the
 * application's thread, which can neither wait for a descriptor nor skip an entry, never needs one to read a page.
 */
export class PageReadingDisk extends DiskLayer {
  readonly #reader: PageFileReader;
  readonly #shortages: Shortages;

  constructor(disk: Disk, reader: PageFileReader, log: Logger) {
    super(disk);
    this.#reader = reader;
    this.#shortages = new Shortages(log);
    this.#shortages.isEndless = true;
  }

  override async open(name: string, mode: OpenMode): Promise<DiskFile> {
    const file = await this.disk.open(name, mode);
    if (name === PAGES_NAME && mode !== 'read') {
      // Any other error than a shortage is reported when a page is read.
      await this.#shortages.outlast(async () => this.#reader.reopen()).catch(() => undefined);
    }
    return file;
  }
}
