import type { RestoreTarget } from '../../../src/backups/index.ts';

export interface Restored {
  /** Name of the backup that was used. */
  readonly backup: string;
  readonly notes: readonly string[];
  /** The ids in the table `t` of all databases. */
  readonly ids: ReadonlySet<number>;
  /** The time that the command reports, in ms since 1970. */
  readonly time: number;
  /** The name that `--cluster` takes, as it is in the name of the backup. */
  readonly cluster: string;
}

/** The work that a run with backups leaves to real code. None of it decides what happens. */
export interface BackupTools {
  gzip(bytes: Uint8Array): Uint8Array;
  gunzip(bytes: Uint8Array): Uint8Array;
  sha256(bytes: Uint8Array): string;
  /**
   * Restores the newest state, or that at a time, from these objects as the command does.
   * Rejects if the command would. Simulated time must stand still meanwhile.
   */
  restore(
    objects: ReadonlyMap<string, Uint8Array>,
    encryptionKey: string | undefined,
    at?: RestoreTarget,
    cluster?: string,
  ): Promise<Restored>;
  /** Runs `quorate lines keep` on these objects, and returns the objects that it adds. */
  keepLine(
    objects: ReadonlyMap<string, Uint8Array>,
    line: string,
  ): Promise<ReadonlyMap<string, Uint8Array>>;
}
