/** The work that a run with backups leaves to real code. None of it decides what happens. */
export interface BackupTools {
  gzip(bytes: Uint8Array): Uint8Array;
  gunzip(bytes: Uint8Array): Uint8Array;
  sha256(bytes: Uint8Array): string;
  /**
   * Restores the newest state, or that at a time, from these objects as the command does, and returns the ids in the table `t` of all its
   * databases. Rejects if the command would. Simulated time must stand still meanwhile.
   */
  restoredIds(
    objects: ReadonlyMap<string, Uint8Array>,
    encryptionKey: string | undefined,
    at?: number,
  ): Promise<ReadonlySet<number>>;
}
