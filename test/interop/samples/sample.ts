import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { isSince, RELEASE_NAMES, type ReleaseName } from '../earlier-releases.ts';
import type { SampleWriter } from './sample-writer.ts';

/**
 * Files that each release writes once, and that every later one must open. Stored samples are not written again, so
 * what they contain must not change: describe a new feature in a new sample.
 */
export interface Sample {
  readonly name: string;
  /** The first release that can write it. */
  readonly since: ReleaseName;
  /** Writes the files into `writer.folder`. */
  write(writer: SampleWriter): Promise<void>;
}

/** The ports in the members' addresses. Only the script that writes samples listens on them. */
export const STORED_PORTS = [29811, 29812, 29813];
export const STORED_ADDRESSES = STORED_PORTS.map((port) => `127.0.0.1:${port}`);

/** The key of encrypted directories and backups. It protects nothing. */
export const KEY = 'c4'.repeat(32);

const STORE = fileURLToPath(new URL('../../../testdata/releases', import.meta.url));

export function archiveOf(release: ReleaseName, sample: Sample): string {
  return join(STORE, release, `${sample.name}.tar.xz`);
}

export function releasesWith(sample: Sample): ReleaseName[] {
  return RELEASE_NAMES.filter((release) => isSince(release, sample.since));
}
