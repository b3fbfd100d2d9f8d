/** The parts of a backup's name, such as `2026-12-20T140000Z-1734-k3f9x2ab`. */
export interface BackupName {
  /** Time when all databases had been copied, in ms since 1970, by the clock of the member that copied them. */
  readonly time: number;
  /** Last log index that the node had applied when all databases had been copied. */
  readonly index: number;
  /** Cluster that made the backup: a random name that the cluster gives itself, and its line. */
  readonly cluster: string;
}

/** The parts of `BackupName.cluster`. See `src/backups/storage/lines.ts`. */
export interface BackupLine {
  /** The name that all lines of a cluster share. */
  readonly origin: string;
  readonly number: number;
}

const NAME = /^(\d{4}-\d\d-\d\dT)(\d\d)(\d\d)(\d\d)Z-(\d{1,15})-([0-9a-z]{1,32})$/;

/** Returns undefined if this is not the name of a backup. */
export function parseBackupName(name: string): BackupName | undefined {
  const [, day, hour, minute, second, index, cluster] = NAME.exec(name) ?? [];
  if (cluster === undefined) return undefined;
  const time = Date.parse(`${day}${hour}:${minute}:${second}Z`);
  return Number.isNaN(time) ? undefined : { time, index: Number(index), cluster };
}

export function parseLine(name: string): BackupLine {
  const [, origin = name, number = 1] = /^(.+)line(\d+)$/.exec(name) ?? [];
  return { origin, number: Number(number) };
}

/** Orders the backups of one cluster, the oldest first. The date only breaks ties, since a clock may have been wrong. */
export function compareBackups(one: BackupName, other: BackupName): number {
  const lines = parseLine(one.cluster).number - parseLine(other.cluster).number;
  return lines || one.index - other.index || one.time - other.time;
}

/** Returns the newest of these backups of one cluster; '' = none of the names is that of a backup. */
export function newestBackup(names: readonly string[]): string {
  const backups = names.flatMap((name) => {
    const parts = parseBackupName(name);
    return parts === undefined ? [] : [{ ...parts, name }];
  });
  return backups.sort(compareBackups).at(-1)?.name ?? '';
}
