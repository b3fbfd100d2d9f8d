import * as fs from 'node:fs';
import { codeOf } from '../../base/index.ts';

/**
 * The synchronous system calls behind page reads and temporary files. A simulation replaces these and nothing above
 * them, so that it runs the real checksums and decryption. A failure throws an error with the system's code.
 */
export interface SyncFiles {
  /** Returns a descriptor, which is valid on all threads. 'create' makes an empty file that only its owner can read. */
  open(path: string, mode: 'read' | 'create'): number;
  /** Returns the number of bytes read, which is short only at the end of the file. */
  read(descriptor: number, offset: number, target: Uint8Array): number;
  /** Returns the number of bytes written, which may be short. */
  write(descriptor: number, offset: number, bytes: Uint8Array): number;
  truncate(descriptor: number, sizeBytes: number): void;
  size(descriptor: number): number;
  close(descriptor: number): void;
  /** Removes a name, if it exists. Open descriptors keep their file. */
  remove(path: string): void;
}

/** The files of this host. */
export const systemFiles: SyncFiles = {
  open: (path, mode) => (mode === 'read' ? fs.openSync(path, 'r') : fs.openSync(path, 'w+', 0o600)),
  read: (descriptor, offset, target) => fs.readSync(descriptor, target, 0, target.length, offset),
  write: (descriptor, offset, bytes) => fs.writeSync(descriptor, bytes, 0, bytes.length, offset),
  truncate: (descriptor, sizeBytes) => fs.ftruncateSync(descriptor, sizeBytes),
  size: (descriptor) => fs.fstatSync(descriptor).size,
  close: (descriptor) => fs.closeSync(descriptor),
  remove: (path) => {
    try {
      fs.unlinkSync(path);
    } catch (error) {
      if (codeOf(error) !== 'ENOENT') throw error;
    }
  },
};
