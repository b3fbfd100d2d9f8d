import {
  type BackupName,
  durationMs,
  ignore,
  messageOf,
  must,
  QuorateError,
} from '../../common/base/index.ts';
import {
  clustersIn,
  foldersOfCluster,
  lastIndexIn,
  missingFile,
  type NamedFolder,
} from '../storage/catalogue.ts';
import { removeDecisions } from '../storage/decisions.ts';
import { listLines } from '../storage/line-listing.ts';
import { judgeLines, type LineListing, linesIn, pastOfKeptLine } from '../storage/line-verdict.ts';
import { linesBefore } from '../storage/lines.ts';
import { isLogFile, logFilesIn, logOf } from '../storage/log-files.ts';
import {
  backupName,
  MANIFEST,
  type Manifest,
  parseManifest,
  UPLOAD_PLAN,
} from '../storage/manifest.ts';
import { type BackupFolder, type BackupStorage, findManifest } from '../storage/storage.ts';
import { ignoreUnreadable } from '../storage/unreadable.ts';
import { NO_PROBLEM, NONE_RECORDED } from './absent.ts';
import { DEFAULT_KEEP } from './default-keep.ts';
import { ANSWER_MS } from './line-watch.ts';
import type { BackupContext } from './make-backup.ts';
import type { KeepSetting } from './member-keeps.ts';
import { firstOfPeriod, type KeptPeriod } from './period-verdict.ts';
import { intervalsOf } from './timetable.ts';

/** Delay before the next attempt if a backup was spared, and after an error. Each lists the whole destination. */
const SPARED_MS = 10_000;
const RETRY_MS = 60_000;
/** Matches the `-journal`, `-wal` and `-shm` files that appear if somebody opens a backup's file with SQLite. */
const JOURNAL = /-(journal|wal|shm)$/;
/** The files that list the others. They are removed last, so that an interrupted removal can be finished. */
const LISTS = [MANIFEST, UPLOAD_PLAN] as const;

type RetainingStorage = Pick<BackupStorage, 'folders' | 'text' | 'remove'>;

/** A number of backups, or a period. */
type Keep = number | KeptPeriod;

/** Returns the settings of the members that differ from this member's. */
type OtherKeeps = (own: KeepSetting) => Promise<readonly KeepSetting[]>;

/** What the other lines of a cluster mean for the retention of one line (LINE). */
export interface Scope {
  /** See `JudgedLine.sharedUpTo`. */
  readonly sharedUpTo: number;
  /** The lines that nobody uses any more, in the order in which they are removed. */
  readonly displaced: readonly string[];
  /** Only the backups after this index displace those lines. */
  readonly displacingAfter: number;
  /** By retired line: the index up to which its backups are the past of this line's own cluster. */
  readonly ownPast?: Readonly<Record<string, number>>;
}

const ONLY_LINE: Scope = { sharedUpTo: 0, displaced: [], displacingAfter: 0 };

/** A folder of a cluster, with the manifest that it has or was to get; undefined = there is no readable one. */
interface OwnFolder extends BackupFolder, BackupName {
  readonly manifest: Manifest | undefined;
  /** True if the destination refuses to read the manifest, as in cold storage. */
  readonly isUnreadable?: boolean;
}

/** What `keep` means for the folders before the newest backup. */
interface Choice {
  /** Those that stay in its own line, besides the ones that another line shares. */
  readonly kept: readonly OwnFolder[];
  /** Number of backups that stay of the displaced lines. */
  readonly keptOfDisplaced: number;
}

export interface Retained {
  /** False if a backup was spared, because its log still reaches further than that of the newest one. */
  readonly isDone: boolean;
}

/** Calls `removeOld` after each backup, and again until nothing is left to remove. */
export class Retention {
  readonly #context: BackupContext;
  readonly #otherKeeps: OtherKeeps;
  /** The last attempt: after which backup it was made, whether it has removed everything, and what went wrong. */
  #attempt = { name: NONE_RECORDED, isDone: false, problem: NO_PROBLEM, retryAt: 0 };
  /** Names the lines that looked unused at the last attempt, and says since when. */
  #unused = { names: '', since: 0 };

  constructor(context: BackupContext, otherKeeps: OtherKeeps) {
    this.#context = context;
    this.#otherKeeps = otherKeeps;
  }

  /** Message for the operator while the backup `name` is the newest, or `NO_PROBLEM`. */
  problemAfter(name: string): string {
    return this.#attempt.name === name ? this.#attempt.problem : NO_PROBLEM;
  }

  /** Makes an attempt if one is due. `name` is the newest backup. Never fails. */
  async apply(name: string, signal: AbortSignal): Promise<void> {
    const { storage, schedule, platform, log } = this.#context;
    const { keep = DEFAULT_KEEP } = schedule;
    if (keep === 'all') return;
    const before = this.#attempt;
    const isWaiting = before.isDone || platform.clock.now() < before.retryAt;
    if (signal.aborted || (before.name === name && isWaiting)) return;
    const outcome = { isDone: false, problem: NO_PROBLEM };
    try {
      // The backup is not there if the destination has changed. The log supervisor then asks for a new one.
      const newest = await findManifest(storage, name, signal);
      outcome.isDone = newest === undefined || (await this.#remove(newest, keep, signal)).isDone;
    } catch (error) {
      if (!signal.aborted) outcome.problem = `old backups cannot be removed: ${messageOf(error)}`;
    }
    if (outcome.problem !== NO_PROBLEM && this.problemAfter(name) === NO_PROBLEM)
      log('warn', outcome.problem);
    const pauseMs = outcome.problem === NO_PROBLEM ? SPARED_MS : RETRY_MS;
    this.#attempt = { name, ...outcome, retryAt: platform.clock.now() + pauseMs };
  }

  /** Calls `removeUnfinished` for the backup that this member has claimed at an index. Throws the errors of the storage. */
  async makeSpace(
    folders: readonly BackupFolder[],
    line: string,
    claimIndex: number,
    signal: AbortSignal,
  ): Promise<void> {
    const { storage, schedule } = this.#context;
    await storage.removeStaged(line);
    if (schedule.keep === 'all') return;
    const listing = await listLines(this.#context, folders, line, signal);
    const { sharedUpTo = 0 } = judgeLines(listing, line).get(line) ?? {};
    const endedUpTo = uploadsEndedUpTo(listing, line, claimIndex);
    const own = foldersOfCluster(folders, line).filter(
      ({ index, files }) => (index > sharedUpTo && index <= endedUpTo) || files.has(MANIFEST),
    );
    await removeUnfinished(storage, own, line, signal);
  }

  async #remove(newest: Manifest, own: KeepSetting, signal: AbortSignal): Promise<Retained> {
    const { storage, platform } = this.#context;
    const settings = [own, ...(await this.#otherKeeps(own))];
    if (!settings.every((each) => each !== 'all')) return { isDone: true };
    const keeps = settings.map((each) => keepOf(each, this.#context));
    let isWaiting = false;
    const retained = await removeOld(storage, newest, keeps, signal, async (folders) => {
      const scope = await this.#scopeOf(newest.cluster, folders, signal);
      const [names, now] = [JSON.stringify(scope), platform.clock.now()];
      if (names !== this.#unused.names) this.#unused = { names, since: now };
      // A line looks unused until its cluster has noticed that, and has made it grow.
      isWaiting = scope.displaced.length > 0 && now - this.#unused.since < ANSWER_MS;
      return isWaiting ? { ...scope, displaced: [] } : scope;
    });
    return { isDone: retained.isDone && !isWaiting };
  }

  /** Also removes the operator's decisions once the lines that they have retired are gone. */
  async #scopeOf(
    line: string,
    folders: readonly BackupFolder[],
    signal: AbortSignal,
  ): Promise<Scope> {
    const listing = await listLines(this.#context, folders, line, signal);
    const verdict = judgeLines(listing, line);
    const { state, sharedUpTo } = must(verdict.get(line));
    if (state !== 'current') return { ...ONLY_LINE, sharedUpTo };
    if (linesIn(verdict, 'retired', 'retired but in use').length === 0)
      await removeDecisions(this.#context.storage, folders, line, signal).catch(ignoreUnreadable);
    const displaced = [
      // An earlier line that the verdict lacks has only interrupted uploads.
      ...linesBefore(clustersIn(folders), line).filter((each) => !verdict.has(each)),
      // A line that was abandoned after the decision is this cluster's own past, whatever its number.
      ...linesIn(verdict, 'retired'),
      ...linesIn(verdict, 'abandoned'),
    ];
    const displacingAfter = listing.decision?.ends?.get(line) ?? 0;
    return { sharedUpTo, displaced, displacingAfter, ownPast: pastOfKeptLine(listing) };
  }
}

function keepOf(keep: Exclude<KeepSetting, 'all'>, context: BackupContext): Keep {
  if (typeof keep === 'number') return keep;
  return { periodMs: must(durationMs(keep)), intervalMs: intervalsOf(context).longestMs };
}

/**
 * Removes the backups of a cluster that none of `keeps` needs, and the remains of interrupted ones. It does so
 * only if the destination lists `newest` with all its files; otherwise it throws BACKUP_DAMAGED. It never removes
 * `newest`, a later backup, backups of other clusters, or files that Quorate has not written. `scopeOf` says what
 * the other lines of the cluster mean.
 */
export async function removeOld(
  storage: RetainingStorage,
  newest: Manifest,
  keeps: readonly Keep[],
  signal?: AbortSignal,
  scopeOf?: (folders: readonly BackupFolder[]) => Promise<Scope>,
): Promise<Retained> {
  const folders = await storage.folders(signal);
  const own = foldersOfCluster(folders, newest.cluster);
  const name = backupName(newest);
  const replacement = own.find((folder) => folder.name === name);
  if (replacement === undefined || !isIntact({ ...replacement, manifest: newest }))
    throw new QuorateError('BACKUP_DAMAGED', `the newest backup, ${name}, is not complete`);
  const scope = (await scopeOf?.(folders)) ?? ONLY_LINE;
  const { sharedUpTo, displaced, ownPast = {} } = scope;
  const older: OwnFolder[] = [];
  for (const folder of own.slice(0, own.indexOf(replacement)).reverse())
    older.push(await describeOld(storage, folder, signal));
  const shared = older.filter(({ index }) => index <= sharedUpTo);
  const choose = (keep: Keep): Choice =>
    typeof keep === 'number'
      ? chooseByNumber(older, newest, keep, scope)
      : chooseByPeriod(older, newest, keep, scope);
  const choices = keeps.map(choose);
  const kept = [...new Set(choices.flatMap((choice) => choice.kept)), ...shared];
  const keptOfDisplaced = Math.max(...choices.map((choice) => choice.keptOfDisplaced));
  const needed = foldersThatContinue(newest, [replacement, ...kept], [replacement, ...older]);
  const unwanted = older.filter((folder) => !kept.includes(folder));
  const removable = unwanted.filter(({ name }) => !needed.has(name));
  // Without a manifest, as after an upload by an older release, delete the file names that the newest backup has.
  for (const folder of removable) await remove(storage, folder, folder.manifest ?? newest, signal);
  const abandoned = displaced.flatMap((line) => foldersOfCluster(folders, line));
  // The backups that another cluster has added to a retired line must not displace this cluster's own from before.
  const past = abandoned.filter(({ cluster, index }) => index <= (ownPast[cluster] ?? -1));
  for (const group of [past, abandoned.filter((folder) => !past.includes(folder))])
    await removeAbandoned(storage, group, newest, keptOfDisplaced, signal);
  return { isDone: removable.length === unwanted.length };
}

/** Removes all but the last `keep` backups of abandoned and retired lines. */
async function removeAbandoned(
  storage: RetainingStorage,
  abandoned: readonly NamedFolder[],
  newest: Manifest,
  keep: number,
  signal: AbortSignal | undefined,
): Promise<void> {
  const kept: OwnFolder[] = [];
  for (const listed of abandoned.toReversed()) {
    const folder = await describeOld(storage, listed, signal);
    const last = kept.find(({ cluster }) => cluster === folder.cluster);
    const hasEnd = last?.isUnreadable
      ? lastIndexIn(folder) > lastIndexIn(last)
      : last?.manifest && foldersThatContinue(last.manifest, [last], [last, folder]).size > 0;
    if (kept.length >= keep && !hasEnd)
      await remove(storage, folder, folder.manifest ?? newest, signal);
    else if (isIntact(folder)) kept.push(folder);
  }
}

/**
 * Removes the interrupted uploads of a line, which may be what fills the destination. Only the
 * member that has claimed the next backup may call this, since nobody else is making one then. An upload keeps its log
 * for as long as that reaches further than the log of the newest backup, since a restore reads it.
 */
export async function removeUnfinished(
  storage: RetainingStorage,
  folders: readonly BackupFolder[],
  cluster: string,
  signal: AbortSignal,
): Promise<void> {
  const own = foldersOfCluster(folders, cluster);
  const finished = own.filter(({ files }) => files.has(MANIFEST));
  if (finished.length === own.length) return;
  const last = finished.at(-1);
  const newest = last && (await describe(storage, last, signal)).manifest;
  const needed = newest ? foldersThatContinue(newest, finished, own) : new Set<string>();
  for (const folder of own.filter((folder) => !finished.includes(folder))) {
    const upload = await describe(storage, folder, signal);
    const { manifest } = upload;
    if (manifest === undefined) continue;
    if (!needed.has(folder.name)) await remove(storage, upload, manifest, signal);
    else await storage.remove(folder.name, databaseFiles(folder, manifest), signal);
  }
}

/**
 * Returns the index up to which the unfinished uploads in `line` are over. One beyond the claim is from another history, as
 * of a recovered copy, which may go on sending it until it has a line of its own. A C leader reports the index 0.
 */
function uploadsEndedUpTo({ lines }: LineListing, line: string, claimIndex: number): number {
  if (claimIndex === 0) return Number.POSITIVE_INFINITY;
  return Math.max(claimIndex, ...lines.filter(({ name }) => name !== line).map(({ end }) => end));
}

/** Returns the names of the folders among `all` that take the log of `backup` further than those that are `staying`. */
function foldersThatContinue(
  backup: Manifest,
  staying: readonly BackupFolder[],
  all: readonly BackupFolder[],
): ReadonlySet<string> {
  const reached = logOf(staying, backup).chain.at(-1)?.last ?? backup.logAfter ?? 0;
  const further = logOf(all, backup).chain.filter(({ last }) => last > reached);
  return new Set(further.map(({ folder }) => folder));
}

/**
 * Displaced lines have acknowledged writes that exist nowhere else, so only scheduled backups take their places, and
 * the first backup of a line counts as extra.
 */
function chooseByNumber(
  older: readonly OwnFolder[],
  newest: Manifest,
  keep: number,
  { sharedUpTo, displacingAfter }: Scope,
): Choice {
  const unshared = older.filter(({ index }) => index > sharedUpTo);
  const scheduled = [
    newest,
    ...older.filter(isIntact).flatMap(({ manifest }) => manifest ?? []),
  ].filter(({ index, isExtra }) => index > displacingAfter && isExtra !== true).length;
  return { kept: chooseKept(unshared, newest, keep), keptOfDisplaced: keep - scheduled };
}

/** Displaced lines stay whole until the period begins after their end. */
function chooseByPeriod(
  older: readonly OwnFolder[],
  newest: Manifest,
  period: KeptPeriod,
  { sharedUpTo, displacingAfter }: Scope,
): Choice {
  const dated = older
    .filter(({ index }) => index > sharedUpTo)
    .map((folder) => {
      const log = logFilesIn(folder).toSorted((one, other) => one.last - other.last);
      const logTimes = log.map(({ time }) => time);
      return { folder, time: folder.time, logTimes, isIntact: isIntact(folder) };
    });
  const first = firstOfPeriod(newest.time, dated, period);
  const inPeriod = first === undefined ? dated : dated.slice(0, dated.indexOf(first) + 1);
  // A folder that has lost its manifest still continues the log of the backup before it.
  const kept = inPeriod
    .filter(({ folder, logTimes }) => folder.files.has(MANIFEST) || logTimes.length > 0)
    .map(({ folder }) => folder);
  const isDisplacing = first !== undefined && first.folder.index > displacingAfter;
  return { kept, keptOfDisplaced: isDisplacing ? 0 : Number.POSITIVE_INFINITY };
}

/**
 * Chooses the backups that stay besides the newest, from `older`, which begins with the latest. A destination that is
 * too slow causes one extra backup after another. So that they do not displace the whole history, only a quarter of
 * `keep` goes to extra backups, unless there are too few scheduled ones.
 */
function chooseKept(older: readonly OwnFolder[], newest: Manifest, keep: number): OwnFolder[] {
  const intact = older.filter(isIntact);
  const extras = intact.filter(({ manifest }) => manifest?.isExtra === true);
  const surplus = extras.slice(Math.max(1, Math.floor(keep / 4)) - (newest.isExtra ? 1 : 0));
  const preferred = intact.filter((folder) => !surplus.includes(folder));
  const kept = [...preferred, ...surplus].slice(0, keep - 1);
  // A damaged backup does not count, but its other databases and its log are of use for as long as it is retained.
  const damaged = older
    .filter(({ files }) => files.has(MANIFEST))
    .slice(0, keep - 1)
    .filter((folder) => !isIntact(folder) && hasAnyDatabase(folder));
  return [...kept, ...damaged];
}

/** A backup whose manifest this release cannot read counts as intact, since a later release may have written it. */
function isIntact(folder: OwnFolder): boolean {
  const { files, manifest } = folder;
  return files.has(MANIFEST) && (manifest === undefined || !missingFile(folder, manifest));
}

function hasAnyDatabase({ files, manifest }: OwnFolder): boolean {
  return manifest?.databases.some(({ file }) => files.has(file)) === true;
}

async function describe(
  storage: RetainingStorage,
  folder: BackupFolder & BackupName,
  signal: AbortSignal | undefined,
): Promise<OwnFolder> {
  const list = LISTS.find((file) => folder.files.has(file));
  if (list === undefined) return { ...folder, manifest: undefined };
  const manifest = await storage
    .text(folder.name, list, signal)
    .then((text) => parseManifest(text, folder.name))
    .catch(ignore('BACKUP_DAMAGED'));
  return { ...folder, manifest };
}

/** Like `describe`, for a backup that may be in cold storage by now. That must not stop the removal of the others. */
async function describeOld(
  storage: RetainingStorage,
  folder: BackupFolder & BackupName,
  signal: AbortSignal | undefined,
): Promise<OwnFolder> {
  const described = await describe(storage, folder, signal).catch(ignoreUnreadable);
  return described ?? { ...folder, manifest: undefined, isUnreadable: true };
}

/** Removes the files that Quorate wrote. The databases go first, so that the rest no longer passes for a backup. */
async function remove(
  storage: RetainingStorage,
  folder: OwnFolder,
  manifest: Manifest,
  signal: AbortSignal | undefined,
): Promise<void> {
  const { name, files } = folder;
  const steps = [
    // Otherwise the file of a deleted database would stay for good, since no readable manifest names it.
    folder.isUnreadable
      ? [...files.keys()].filter((file) => file.endsWith('.sqlite'))
      : databaseFiles(folder, manifest),
    [...files.keys()].filter(isLogFile),
    LISTS.filter((file) => files.has(file)),
  ];
  for (const step of steps) await storage.remove(name, step, signal);
}

function databaseFiles({ files }: BackupFolder, { databases }: Manifest): readonly string[] {
  const copies = new Set(databases.map(({ file }) => file));
  return [...files.keys()].filter((file) => copies.has(file.replace(JOURNAL, '')));
}
