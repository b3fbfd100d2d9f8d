import { type DiskFile, DiskLayer, type OpenMode } from '../../base/index.ts';

/** Skips all syncs, for files that nobody reads once this process has ended. */
export class UnsyncedDisk extends DiskLayer {
  override syncDirectory(): Promise<void> {
    return Promise.resolve();
  }

  override async open(name: string, mode: OpenMode): Promise<DiskFile> {
    const file = await this.disk.open(name, mode);
    return {
      read: (offset, target) => file.read(offset, target),
      write: (offset, chunks) => file.write(offset, chunks),
      writeDurable: (offset, chunks) => file.write(offset, chunks),
      allocate: (sizeBytes) => file.allocate(sizeBytes),
      truncate: (sizeBytes) => file.truncate(sizeBytes),
      // Like a sync, an empty write ends after all earlier operations.
      sync: () => file.write(0, []),
      close: () => file.close(),
    };
  }
}
