import { stat } from 'node:fs/promises';

/** Tells a directory from all others on this host, such as its copies, by whatever path it is reached. Never rejects. */
export function directoryId(path: string): Promise<string | undefined> {
  return stat(path, { bigint: true }).then(
    ({ dev, ino }) => `${dev}:${ino}`,
    () => undefined,
  );
}
