import { encryptedDisk } from '../../../proof/sim/platform.ts';
import { SimulatedDisk } from '../../../proof/sim/twins/disk.ts';
import type { FileImage } from '../../../proof/sim/twins/disk-image.ts';
import { ProcessFiles } from '../../../proof/sim/twins/process-files.ts';
import { PAGE_SIZE_BYTES, SeededRandom } from '../../../src/common/base/index.ts';
import { PAGES_NAME } from '../../../src/common/cluster/index.ts';
import { FileCipher, HEADER_BYTES, parseFileKeys } from '../../../src/common/platform/index.ts';
import { crc32 } from '../../../src/common/wire/index.ts';

/** An encrypted page file in memory, whose places a test fills and frees. The product's code reads it through `files`. */
export class EncryptedPages {
  readonly files: ProcessFiles;
  readonly #cipher = new FileCipher();
  readonly #file: FileImage;
  readonly #used = new Set<number>();

  constructor() {
    const view = encryptedDisk();
    const disk = new SimulatedDisk({ random: new SeededRandom(1), view });
    const header = new Uint8Array(HEADER_BYTES);
    header.set(this.#cipher.sealedWith(parseFileKeys(view.encryptionKey)[0]));
    disk.put(PAGES_NAME, header);
    this.#file = disk.image(PAGES_NAME);
    this.files = new ProcessFiles(disk);
  }

  /** The places that hold a page. */
  get places(): number[] {
    return [...this.#used];
  }

  /** Stores a page at the lowest free place, so that places are soon used again. */
  add(image: Uint8Array): { readonly place: number; readonly checksum: number } {
    let place = 1;
    while (this.#used.has(place)) place++;
    this.#used.add(place);
    const stored = Uint8Array.from(image);
    this.#cipher.encrypt(place * PAGE_SIZE_BYTES, stored);
    this.#write(place, stored);
    return { place, checksum: crc32(image) };
  }

  /** Overwrites a place at once, so that a later read of it fails. */
  free(place: number): void {
    this.#used.delete(place);
    this.#write(place, new Uint8Array(PAGE_SIZE_BYTES));
  }

  #write(place: number, bytes: Uint8Array): void {
    this.#file.write(HEADER_BYTES + place * PAGE_SIZE_BYTES, bytes);
  }
}
