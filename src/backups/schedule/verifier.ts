import { ignore, messageOf, must } from '../../common/base/index.ts';
import { sleep } from '../../common/platform/index.ts';
import { bytesOf } from '../storage/log-entries.ts';
import { logOf } from '../storage/log-files.ts';
import { backupName, MANIFEST, type Manifest, parseManifest } from '../storage/manifest.ts';
import type { BackupStorage, FileVersion } from '../storage/storage.ts';
import { NO_PROBLEM } from './absent.ts';
import type { BackupPlatform } from './backup-platform.ts';
import { type Content, isDatabaseIntact, isLogFileIntact } from './file-content.ts';

/** Pause between two passes. It grows with the number of files, since each pass lists them all. */
const PAUSE_MS = 30_000;
const PAUSE_PER_FILE_MS = 30;
/** After each `READ_BYTES`, reading pauses for `READ_PAUSE_MS`. That allows 40 MiB a second. */
const READ_BYTES = 1024 * 1024;
const READ_PAUSE_MS = 25;
/** A file is read again after this time even if it seems unchanged, since a failing disk changes no timestamp. */
const REREAD_MS = 86_400_000;
/** It is a problem if passes fail for `FAILING_MS`, or if one makes no progress for `SILENT_MS`. */
const FAILING_MS = 30_000;
const SILENT_MS = 300_000;
/**
 * Minimum time between two requests for a new backup. It doubles with each request, so that a destination that damages
 * everything does not get one backup after another. It starts again after twice the maximum without a request.
 */
const REPLACE_MS = 30_000;
const REPLACE_MS_MAX = 3_600_000;
const ABSENT = 'all its files are missing';

type VerifierPlatform = Pick<BackupPlatform, 'clock' | 'gunzip'>;

/** A file that a restore needs. */
interface NeededFile extends FileVersion {
  readonly name: string;
  isIntact(content: Content): Promise<boolean>;
}

/** What is known about one backup. */
class Evidence {
  readonly name: string;
  manifest:
    | { readonly version: string; readonly readAt: number; readonly parsed: Manifest }
    | undefined;
  /** The version of each file that was found intact since the manifest was read. */
  readonly intact = new Map<string, string>();
  /** What the last pass found wrong. One listing can miss a file that is being replaced, so it takes two to confirm. */
  damage: { readonly what: string; readonly isConfirmed: boolean } | undefined;
  failure: { readonly why: string; readonly since: number; readonly until: number } | undefined;
  dueAt = 0;

  constructor(name: string) {
    this.name = name;
  }
}

/**
 * Compares the files of the newest backup with what was written (INTACT). Each pass lists them, and reads those that
 * are new or have changed, one at a time.
 */
export class BackupVerifier {
  readonly #storage: BackupStorage;
  readonly #platform: VerifierPlatform;
  #evidence: Evidence | undefined;
  /** When the running pass last got an answer; undefined = none is running. */
  #answeredAt: number | undefined;
  #bytesSincePause = 0;
  /** From when the last damaged backup may be replaced, and how long after that the next one. */
  #replace = { at: Number.NEGATIVE_INFINITY, pauseMs: 0 };

  constructor(storage: BackupStorage, platform: VerifierPlatform) {
    this.#storage = storage;
    this.#platform = platform;
  }

  get #now(): number {
    return this.#platform.clock.now();
  }

  /** Names the newest backup. */
  follow(name: string): void {
    if (name !== this.#evidence?.name) this.#evidence = new Evidence(name);
  }

  /** Whether a pass has failed or found damage, and no later one has shown the backup to be intact. */
  get hasDoubts(): boolean {
    return (this.#evidence?.damage ?? this.#evidence?.failure) !== undefined;
  }

  /** Once true, this stays so until there is a new backup. */
  get isDamaged(): boolean {
    return this.#evidence?.damage?.isConfirmed === true;
  }

  get isDue(): boolean {
    return this.#evidence !== undefined && !this.isDamaged && this.#now >= this.#evidence.dueAt;
  }

  /** Name of the newest backup if a new one should replace it now. */
  get toReplace(): string | undefined {
    return this.isDamaged && this.#now >= this.#replace.at ? this.#evidence?.name : undefined;
  }

  /** Message for the operator, or `NO_PROBLEM`. */
  get problem(): string {
    if (this.#evidence === undefined) return NO_PROBLEM;
    const { name, damage, failure } = this.#evidence;
    const backup = `the backup ${name} in ${this.#storage.url}`;
    if (damage?.isConfirmed === true) {
      const when =
        this.toReplace === undefined ? ' after a pause, because earlier ones were damaged too' : '';
      if (damage.what === ABSENT)
        return `the newest backup, ${name}, is not in ${this.#storage.url}. A new backup will be made${when}. Unless you have changed the destination, check what deletes files there`;
      return `${backup} is damaged: ${damage.what}. A new backup will be made${when}. Check the destination, and what else changes files there`;
    }
    if (failure !== undefined && failure.until - failure.since >= FAILING_MS)
      return `${backup} cannot be verified: ${failure.why}`;
    const isSilent = this.#answeredAt !== undefined && this.#now - this.#answeredAt > SILENT_MS;
    return isSilent ? `${backup} cannot be verified: the destination does not answer` : NO_PROBLEM;
  }

  /** Runs one pass. Never fails. */
  async verify(signal: AbortSignal): Promise<void> {
    const evidence = this.#evidence;
    if (evidence === undefined) return;
    this.#answeredAt = this.#now;
    try {
      const files = await this.#storage.versions(evidence.name, signal);
      const what = await this.#findDamage(evidence, files, signal);
      evidence.failure = undefined;
      evidence.damage =
        what === undefined ? undefined : { what, isConfirmed: what === evidence.damage?.what };
      if (what === undefined)
        evidence.dueAt = this.#now + PAUSE_MS + files.size * PAUSE_PER_FILE_MS;
      if (this.isDamaged) this.#scheduleReplacement();
    } catch (error) {
      const since = evidence.failure?.since ?? this.#now;
      evidence.failure = { why: messageOf(error), since, until: this.#now };
      evidence.dueAt = this.#now + PAUSE_MS;
    }
    this.#answeredAt = undefined;
  }

  #scheduleReplacement(): void {
    const { at, pauseMs } = this.#replace;
    const isRepeated = this.#now - at < 2 * REPLACE_MS_MAX;
    this.#replace = {
      at: Math.max(this.#now, at + pauseMs),
      pauseMs: isRepeated ? Math.min(2 * pauseMs, REPLACE_MS_MAX) : REPLACE_MS,
    };
  }

  /** Describes the first missing or damaged file; undefined = there is none. */
  async #findDamage(
    evidence: Evidence,
    files: ReadonlyMap<string, FileVersion>,
    signal: AbortSignal,
  ): Promise<string | undefined> {
    const listed = files.get(MANIFEST);
    if (listed === undefined) return files.size === 0 ? ABSENT : `${MANIFEST} is missing`;
    const known = evidence.manifest;
    if (known?.version !== listed.version || this.#now - known.readAt >= REREAD_MS) {
      const parsed = await this.#readManifest(evidence, signal).catch(ignore('BACKUP_DAMAGED'));
      evidence.manifest = parsed && { version: listed.version, readAt: this.#now, parsed };
      evidence.intact.clear();
    }
    const manifest = evidence.manifest?.parsed;
    if (manifest === undefined || backupName(manifest) !== evidence.name) return differs(MANIFEST);
    const needed = this.#neededFiles(manifest, files);
    if (typeof needed === 'string') return needed;
    for (const name of evidence.intact.keys()) if (!files.has(name)) evidence.intact.delete(name);
    // A large database must not delay the news of a file that was emptied.
    for (const file of needed.toSorted((one, other) => one.bytes - other.bytes)) {
      if (await this.#isFileDamaged(evidence, file, signal)) return differs(file.name);
    }
    return undefined;
  }

  async #readManifest(evidence: Evidence, signal: AbortSignal): Promise<Manifest> {
    const bytes = await bytesOf(this.#read(evidence, MANIFEST, signal));
    return parseManifest(bytes.toString(), evidence.name);
  }

  /** Returns a description of the damage instead, if the listing alone shows some. */
  #neededFiles(
    manifest: Manifest,
    files: ReadonlyMap<string, FileVersion>,
  ): readonly NeededFile[] | string {
    const needed: NeededFile[] = [];
    for (const database of manifest.databases) {
      const listed = files.get(database.file);
      if (listed === undefined) return `${database.file} is missing`;
      if (listed.bytes !== database.bytes) return differs(database.file);
      needed.push({
        ...listed,
        name: database.file,
        isIntact: (content) => isDatabaseIntact(content, database),
      });
    }
    const sizes = new Map([...files].map(([name, { bytes }]) => [name, bytes]));
    const { chain, hasGap } = logOf([{ name: backupName(manifest), files: sizes }], manifest);
    if (hasGap)
      return `the log file after entry ${chain.at(-1)?.last ?? manifest.logAfter} is missing`;
    const reader = {
      gunzip: this.#platform.gunzip,
      encryptionKey: this.#storage.encryptionKey,
      keyId: manifest.keyId,
    };
    for (const file of chain) {
      const listed = must(files.get(file.name));
      needed.push({
        ...listed,
        name: file.name,
        isIntact: (content) => isLogFileIntact(content, file, reader),
      });
    }
    return needed;
  }

  async #isFileDamaged(
    evidence: Evidence,
    file: NeededFile,
    signal: AbortSignal,
  ): Promise<boolean> {
    const { name, version, isAsWritten } = file;
    if (isAsWritten || evidence.intact.get(name) === version) return false;
    try {
      if (!(await file.isIntact(this.#read(evidence, name, signal)))) return true;
      evidence.intact.set(name, version);
    } catch (error) {
      if (evidence !== this.#evidence) throw error;
      // The last log file is replaced every few seconds. If any other file is gone, the next pass finds it missing.
      const folder = await this.#storage.folder(evidence.name, signal);
      if (folder?.files.has(name) !== false) throw error;
    }
    return false;
  }

  async *#read(evidence: Evidence, file: string, signal: AbortSignal): Content {
    for await (const chunk of this.#storage.read(evidence.name, file, signal)) {
      signal.throwIfAborted();
      if (evidence !== this.#evidence) throw new Error('there is a newer backup');
      this.#answeredAt = this.#now;
      yield chunk;
      this.#bytesSincePause += chunk.length;
      for (; this.#bytesSincePause >= READ_BYTES; this.#bytesSincePause -= READ_BYTES)
        await sleep(this.#platform.clock, READ_PAUSE_MS, signal);
    }
  }
}

function differs(file: string): string {
  return `${file} differs from what was written`;
}
