import { type BackupReport, type Clock, parseBackupName } from '../../common/base/index.ts';
import { clustersIn, foldersOfCluster } from '../storage/catalogue.ts';
import { keyIdsOf } from '../storage/encrypted-files.ts';
import { linesBefore } from '../storage/lines.ts';
import { MANIFEST, type Manifest } from '../storage/manifest.ts';
import { type BackupStorage, usableManifest } from '../storage/storage.ts';

/** While backups lack their key, the survey is repeated this often, to notice their deletion. */
const REPEAT_MS = 60_000;
/** Delay before a survey that has failed is tried again. */
const RETRY_MS = 10_000;

type BackupFindings = Pick<BackupReport, 'place' | 'keyIds' | 'locked' | 'damaged'>;
type Summary = Pick<Manifest, 'keyId'> & Pick<BackupFindings, 'damaged'>;

/** Finds out for the status what could not be restored: damaged databases, and backups whose key this member lacks. */
export class BackupSurvey {
  readonly #storage: BackupStorage;
  readonly #clock: Clock;
  /** What the manifests of the existing backups say. A manifest never changes, so each is read once. */
  #summaries = new Map<string, Summary>();
  #surveyed: { readonly newest: string; readonly at: number } | undefined;
  #retryAt = 0;
  findings: BackupFindings;

  constructor(storage: BackupStorage, clock: Clock) {
    this.#clock = clock;
    this.#storage = storage;
    this.findings = { place: storage.url, keyIds: keyIdsOf(storage.encryptionKey) };
  }

  /** Updates `findings` if they may be out of date. Throws the read errors of the storage. */
  async refresh(newest: string, signal: AbortSignal): Promise<void> {
    const cluster = parseBackupName(newest)?.cluster;
    if (cluster === undefined || this.#isCurrent(newest) || this.#clock.now() < this.#retryAt)
      return;
    this.#retryAt = this.#clock.now() + RETRY_MS;
    const summaries = new Map<string, Summary>();
    const backups = (await this.#storage.folders(signal)).filter(({ files }) =>
      files.has(MANIFEST),
    );
    const earlier = linesBefore(clustersIn(backups), cluster);
    for (const { name } of [...earlier, cluster].flatMap((line) =>
      foldersOfCluster(backups, line),
    )) {
      const summary = this.#summaries.get(name) ?? (await this.#summarize(name, signal));
      if (summary !== undefined) summaries.set(name, summary);
    }
    const { place, keyIds = [] } = this.findings;
    const locked = [...summaries].flatMap(([name, { keyId }]) =>
      keyId === undefined || keyIds.includes(keyId) ? [] : [{ name, keyId }],
    );
    this.findings = {
      place,
      keyIds,
      locked,
      damaged: summaries.get(newest)?.damaged,
    };
    this.#summaries = summaries;
    this.#retryAt = 0;
    this.#surveyed = { newest, at: this.#clock.now() };
  }

  #isCurrent(newest: string): boolean {
    if (this.#surveyed?.newest !== newest) return false;
    const hasNoFindings = this.findings.locked?.length === 0;
    return hasNoFindings || this.#clock.now() - this.#surveyed.at < REPEAT_MS;
  }

  async #summarize(name: string, signal: AbortSignal): Promise<Summary | undefined> {
    const manifest = await usableManifest(this.#storage, name, signal);
    return manifest && { keyId: manifest.keyId, damaged: damagedIn(manifest) };
  }
}

/** Returns the names of the databases whose copies have failed their integrity check. */
export function damagedIn({ databases }: Pick<Manifest, 'databases'>): string[] {
  return databases.filter(({ problem }) => problem !== undefined).map(({ name }) => name);
}
