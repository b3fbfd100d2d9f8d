import { DiskError } from '../../../src/common/base/index.ts';
import type { SyncFiles } from '../../../src/common/platform/index.ts';
import type { SimulatedDisk } from './disk.ts';
import type { FileImage } from './disk-image.ts';
import { SparseFile } from './sparse-file.ts';

/**
 * The synchronous system calls of one process on a simulated disk. They take no time, and no planned fault strikes them.
 * A created file has no name and takes no space on the disk, as it is a temporary one.
 */
export class SimulatedSyncFiles implements SyncFiles {
  readonly #disk: SimulatedDisk;
  readonly #open = new Map<number, FileImage | SparseFile>();
  #lastDescriptor = 0;

  constructor(disk: SimulatedDisk) {
    this.#disk = disk;
  }

  open(path: string, mode: 'read' | 'create'): number {
    const file = mode === 'create' ? new SparseFile() : this.#disk.image(nameOf(path));
    this.#open.set(++this.#lastDescriptor, file);
    return this.#lastDescriptor;
  }

  read(descriptor: number, offset: number, target: Uint8Array): number {
    return this.#file(descriptor).read(offset, target);
  }

  write(descriptor: number, offset: number, bytes: Uint8Array): number {
    this.#file(descriptor).write(offset, bytes);
    return bytes.length;
  }

  truncate(descriptor: number, sizeBytes: number): void {
    this.#file(descriptor).truncate(sizeBytes);
  }

  size(descriptor: number): number {
    return this.#file(descriptor).size;
  }

  close(descriptor: number): void {
    if (!this.#open.delete(descriptor)) throw notOpen(descriptor);
  }

  remove(path: string): void {
    const name = nameOf(path);
    // Erasing also syncs the directory, which must not happen for each temporary file.
    if (this.#disk.names().includes(name)) this.#disk.erase(name);
  }

  #file(descriptor: number): FileImage | SparseFile {
    const file = this.#open.get(descriptor);
    if (file === undefined) throw notOpen(descriptor);
    return file;
  }
}

/** Paths have the separator of the host that runs the simulation. */
function nameOf(path: string): string {
  return path.replace(/^.*[/\\]/, '');
}

function notOpen(descriptor: number): DiskError {
  return new DiskError('EBADF', `descriptor ${descriptor} is not open`);
}
