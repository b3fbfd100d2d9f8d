import {
  type Disk,
  DiskError,
  type DiskFile,
  type DiskLock,
  type FileInfo,
  type OpenMode,
} from '../../base/index.ts';

/** A directory in the memory of this process, for temporary nodes. It never fails. */
export class MemoryDisk implements Disk {
  readonly path = 'memory';
  readonly #files = new Map<string, MemoryFile>();

  constructor(files: ReadonlyMap<string, Uint8Array> = new Map()) {
    for (const [name, bytes] of files) this.#files.set(name, new MemoryFile(bytes.slice()));
  }

  async list(): Promise<FileInfo[]> {
    return [...this.#files].map(([name, { sizeBytes }]) => ({ name, sizeBytes }));
  }

  async open(name: string, mode: OpenMode): Promise<DiskFile> {
    const known = this.#files.get(name);
    if ((known !== undefined) === (mode === 'create')) {
      throw new DiskError(known === undefined ? 'ENOENT' : 'EEXIST', name);
    }
    const file = known ?? new MemoryFile(new Uint8Array());
    this.#files.set(name, file);
    return file;
  }

  async rename(from: string, to: string): Promise<void> {
    const file = this.#files.get(from);
    if (file === undefined) throw new DiskError('ENOENT', from);
    this.#files.delete(from);
    this.#files.set(to, file);
  }

  async remove(name: string): Promise<void> {
    this.#files.delete(name);
  }

  async syncDirectory(): Promise<void> {}

  async lock(): Promise<DiskLock> {
    return { release: () => Promise.resolve() };
  }
}

class MemoryFile implements DiskFile {
  /** The content plus spare capacity, so that a growing file is not copied with each write. */
  #memory: Uint8Array;
  sizeBytes: number;

  constructor(bytes: Uint8Array) {
    this.#memory = bytes;
    this.sizeBytes = bytes.length;
  }

  async read(offset: number, target: Uint8Array): Promise<number> {
    const part = this.#memory.subarray(offset, Math.min(this.sizeBytes, offset + target.length));
    target.set(part);
    return part.length;
  }

  async write(offset: number, chunks: readonly Uint8Array[]): Promise<void> {
    let at = offset;
    for (const chunk of chunks) {
      this.#grow(at + chunk.length);
      this.#memory.set(chunk, at);
      at += chunk.length;
    }
  }

  writeDurable(offset: number, chunks: readonly Uint8Array[]): Promise<void> {
    return this.write(offset, chunks);
  }

  async sync(): Promise<void> {}

  async allocate(sizeBytes: number): Promise<void> {
    this.#grow(sizeBytes);
  }

  async truncate(sizeBytes: number): Promise<void> {
    this.#grow(sizeBytes);
    this.#memory = this.#memory.slice(0, sizeBytes);
    this.sizeBytes = sizeBytes;
  }

  async close(): Promise<void> {}

  #grow(sizeBytes: number): void {
    if (sizeBytes <= this.sizeBytes) return;
    if (sizeBytes > this.#memory.length) {
      const memory = new Uint8Array(Math.max(sizeBytes, this.#memory.length * 2));
      memory.set(this.#memory);
      this.#memory = memory;
    }
    this.sizeBytes = sizeBytes;
  }
}
