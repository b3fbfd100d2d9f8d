import type { ProcessFiles } from '../../proof/sim/twins/process-files.ts';
import { DiskError, type TemporaryFile } from '../../src/common/base/index.ts';
import { EncryptedPages } from './pages/encrypted-pages.ts';

/** A disk for encrypted temporary files that counts its use and can be full. */
export class TemporaryDisk {
  opened = 0;
  open = 0;
  written = 0;
  roomBytes = Number.POSITIVE_INFINITY;
  readonly #files: ProcessFiles;

  constructor(files = new EncryptedPages().files) {
    this.#files = files;
  }

  file(): TemporaryFile {
    this.opened++;
    this.open++;
    const file = this.#files.temporaryFile();
    return {
      ...file,
      write: (offset, bytes) => {
        this.written += bytes.length;
        if (this.written > this.roomBytes) throw new DiskError('ENOSPC', 'no room');
        file.write(offset, bytes);
      },
      close: () => {
        this.open--;
        file.close();
      },
    };
  }
}
