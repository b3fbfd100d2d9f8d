import { type DiskFile, DiskLayer, type OpenMode } from '../../../common/base/index.ts';
import { fullDiskIsFatal } from '../log-errors.ts';

export interface DiskCounters {
  /** Number of calls that wait for the storage device: durable writes, file syncs and directory syncs. */
  syncs: number;
  writtenBytes: number;
}

export class CountingDisk extends DiskLayer {
  readonly counters: DiskCounters = { syncs: 0, writtenBytes: 0 };

  override async open(name: string, mode: OpenMode): Promise<DiskFile> {
    const file = await this.disk.open(name, mode);
    const { counters } = this;
    const count = (chunks: readonly Uint8Array[]): void => {
      for (const chunk of chunks) counters.writtenBytes += chunk.length;
    };
    return {
      read: (offset, target) => file.read(offset, target),
      write: (offset, chunks) => {
        count(chunks);
        return file.write(offset, chunks);
      },
      writeDurable: (offset, chunks) => {
        count(chunks);
        counters.syncs++;
        return file.writeDurable(offset, chunks);
      },
      sync: () => {
        counters.syncs++;
        return file.sync();
      },
      allocate: (sizeBytes) => file.allocate(sizeBytes),
      truncate: (sizeBytes) => file.truncate(sizeBytes),
      close: () => file.close(),
    };
  }

  override syncDirectory(): Promise<void> {
    this.counters.syncs++;
    // Treat a full disk as fatal: after a failed directory sync, nobody knows which file names are durable.
    return fullDiskIsFatal(this.disk.syncDirectory());
  }
}
