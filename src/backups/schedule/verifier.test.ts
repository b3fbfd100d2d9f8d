import { createHash } from 'node:crypto';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { logIndex, term } from '../../common/base/index.ts';
import { systemClock } from '../../common/platform/index.ts';
import { encodeRun } from '../../core/log/index.ts';
import { DirectoryStorage } from '../storage/directory-storage.ts';
import { encryptedBytes, keyIdsOf } from '../storage/encrypted-files.ts';
import { logFileName } from '../storage/log-files.ts';
import { backupName, MANIFEST, manifestText } from '../storage/manifest.ts';
import { hostPlatform } from './host-platform.ts';
import { BackupVerifier } from './verifier.ts';

const KEY = 'a'.repeat(64);
const DATABASE = 'app.sqlite';
const [FIRST_LOG, LAST_LOG] = [3, 5].map((first) =>
  logFileName({ first, last: first + 1, time: 2_000 }),
);

/** A directory with one backup, and its verifier. */
class Destination {
  readonly storage: DirectoryStorage;
  readonly verifier: BackupVerifier;
  readonly name: string;
  now = 0;
  readonly #key: string | undefined;

  constructor(key?: string, verifiersKey: string | undefined = key) {
    const root = mkdtempSync(join(tmpdir(), 'quorate-verifier-'));
    const clock = vi.spyOn(systemClock, 'now').mockImplementation(() => this.now);
    onTestFinished(() => {
      clock.mockRestore();
      rmSync(root, { recursive: true });
    });
    const content = 'page'.repeat(1_024);
    const sha256 = createHash('sha256').update(content).digest('hex');
    const databases = [{ name: 'app', file: DATABASE, bytes: content.length, sha256 }];
    const manifest = {
      time: 1_000,
      index: 2,
      cluster: 'one',
      period: 0,
      node: 'n1:1',
      databases,
      logAfter: 2,
      keyId: keyIdsOf(key).at(0),
    };
    this.#key = key;
    this.name = backupName(manifest);
    this.storage = new DirectoryStorage(root, verifiersKey);
    mkdirSync(this.path(''));
    writeFileSync(this.path(MANIFEST), manifestText(manifest));
    writeFileSync(this.path(DATABASE), content);
    this.writeLog(FIRST_LOG, [3, 4]);
    this.writeLog(LAST_LOG, [5, 6]);
    this.verifier = new BackupVerifier(this.storage, hostPlatform(root, this.storage));
    this.verifier.follow(this.name);
  }

  path(file: string): string {
    return join(this.storage.url, this.name, file);
  }

  writeLog(file: string, indexes: readonly number[]): void {
    const entries = [{ term: term(1), type: 'barrier', data: new Uint8Array(8) } as const];
    const parts = indexes.map((index) =>
      gzipSync(encodeRun({ first: logIndex(index), previousTerm: 1, time: 2_000, entries })),
    );
    writeFileSync(this.path(file), encryptedBytes(Buffer.concat(parts), this.#key));
  }

  /** Lets time pass, runs the passes that are due, and resolves to the problem. */
  async after(ms: number): Promise<string> {
    this.now += ms;
    while (this.verifier.isDue) await this.verifier.verify(new AbortController().signal);
    return this.verifier.problem;
  }
}

const DAMAGES: Readonly<Record<string, (bytes: Buffer) => Uint8Array>> = {
  emptied: (bytes) => bytes.subarray(0, 0),
  cut: (bytes) => bytes.subarray(0, -20),
  overwritten: (bytes) => bytes.fill(0x55, bytes.length - 40),
};

describe.each([
  ['unencrypted', undefined],
  ['encrypted', KEY],
])('INTACT: in an %s backup', (_, key) => {
  const files = [MANIFEST, DATABASE, FIRST_LOG, LAST_LOG];
  const cases = files.flatMap((file) => Object.keys(DAMAGES).map((damage) => [file, damage]));

  test.each(cases)('%s is named if it was %s', async (file, damage) => {
    const destination = new Destination(key);
    expect(await destination.after(0)).toBe('');
    const path = destination.path(file);
    writeFileSync(path, DAMAGES[damage](readFileSync(path)));
    // The clock of a file system may not have advanced since the first write.
    utimesSync(path, 1, 1);
    expect(await destination.after(31_000)).toContain(`${file} differs from what was written`);
    expect(destination.verifier.toReplace).toBe(destination.name);
  });

  test.each([[[3]], [[4]], [[5, 6]]])(
    'a valid log file with the wrong entries %j is damaged',
    async (indexes) => {
      const destination = new Destination(key);
      destination.writeLog(FIRST_LOG, indexes);
      expect(await destination.after(0)).toContain(`${FIRST_LOG} differs`);
    },
  );
});

test.each([MANIFEST, DATABASE, FIRST_LOG])('%s is missed', async (file) => {
  const destination = new Destination();
  rmSync(destination.path(file));
  expect(await destination.after(0)).toContain('is missing. A new backup will be made');
});

test('a missing key is no damage', async () => {
  expect(await new Destination(KEY, 'b'.repeat(64)).after(0)).toBe('');
});

test('unchanged files are read once a day', async () => {
  const destination = new Destination();
  const read = vi.spyOn(destination.storage, 'read');
  await destination.after(0);
  await destination.after(3_600_000);
  expect(read).toHaveBeenCalledTimes(4);
  await destination.after(86_400_000);
  expect(read).toHaveBeenCalledTimes(8);
});

test('a backup that cannot be read is a problem for as long as that lasts', async () => {
  const destination = new Destination();
  const read = vi.spyOn(destination.storage, 'read').mockImplementation(() => {
    throw new Error('permission denied');
  });
  expect(await destination.after(0)).toBe('');
  expect(await destination.after(30_000)).toContain('cannot be verified: permission denied');
  expect(destination.verifier.toReplace).toBeUndefined();
  read.mockRestore();
  expect(await destination.after(30_000)).toBe('');
  vi.spyOn(destination.storage, 'versions').mockReturnValue(new Promise(() => undefined));
  void destination.after(31_000);
  destination.now += 301_000;
  expect(destination.verifier.problem).toContain('the destination does not answer');
});

test('a destination that damages every backup gets new ones less and less often', async () => {
  const destination = new Destination();
  const pauses: number[] = [];
  for (let i = 0; i < 10; i++) {
    const start = destination.now;
    destination.verifier.follow(`lost-${i}`);
    expect(await destination.after(0)).toContain('is not in');
    while (destination.verifier.toReplace === undefined) destination.now += 1_000;
    pauses.push((destination.now - start) / 1_000);
  }
  expect(pauses).toEqual([0, 30, 60, 120, 240, 480, 960, 1_920, 3_600, 3_600]);
});
