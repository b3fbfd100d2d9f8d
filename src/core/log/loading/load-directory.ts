import {
  assert,
  type Disk,
  type Entry,
  type FileInfo,
  type LogIndex,
  logIndex,
  must,
  type NodeId,
  type Term,
  term as toTerm,
} from '../../../common/base/index.ts';
import { CHECKPOINT_NAME, PAGES_NAME } from '../../../common/cluster/index.ts';
import { isKnownCommand } from '../../../common/wire/index.ts';
import type { SnapshotInfo } from '../../raft/index.ts';
import {
  type ClosedSegment,
  closedSegmentName,
  type DirectoryListing,
  type OpenSegmentFile,
  type SnapshotFile,
  sortListing,
  totalBytes,
} from '../files/file-names.ts';
import { prefetch, readSparse, readWhole } from '../files/whole-file.ts';
import { logDamaged } from '../log-errors.ts';
import { scanClosedSegment, scanOpenSegment } from '../segments/segment-scan.ts';
import { type Checkpoint, loadCheckpoint } from '../snapshots/checkpoint-file.ts';
import { PageFile } from '../snapshots/page-file.ts';
import {
  isDamage,
  loadSnapshotInfo,
  type SnapshotSink,
  type StoredSnapshot,
  verifySnapshot,
} from '../snapshots/snapshot-reader.ts';
import { COMMIT_FILE, type CommittedPosition, isCommitted } from '../state-files/commit-file.ts';
import { FLOOR_FILE, type Floor } from '../state-files/floor-file.ts';
import { MEMBERS_NAME } from '../state-files/members-file.ts';
import {
  checkAgainstFloor,
  type LoadedMetadata,
  loadMetadata,
} from '../state-files/metadata-file.ts';
import { withoutReplacedLog } from '../state-files/recovery-file.ts';
import { START_FILE } from '../state-files/start-file.ts';

const NO_DATA = new Uint8Array(0);

export interface Recovered {
  /** The term of this node. It is at least that of the last entry, even if the metadata files are gone. */
  readonly term: Term;
  readonly vote: NodeId;
  readonly snapshot: SnapshotInfo | undefined;
  /** The state from which the databases were loaded: the snapshot, or a newer checkpoint of the page file. */
  readonly state: SnapshotInfo | undefined;
  /** Log index of the first element of `entries`. It may be at or before the snapshot's index. */
  readonly firstIndex: LogIndex;
  /** Index of the last log entry. If the log is empty, the snapshot's index, or 0 without a snapshot. */
  readonly lastIndex: LogIndex;
  readonly lastTerm: Term;
  readonly entries: readonly Entry[];
  /** Highest index that is known to be committed, at least the snapshot's; 0 = unknown. */
  readonly committed: LogIndex;
  /**
   * Commands before this index are committed, and their data was left on disk. Entries that the checkpoint covers are
   * not read at all, and appear as placeholders with only a term.
   */
  readonly readFrom: LogIndex;
  /** Whether the disk may have lost a vote or an entry. The node must then not vote or acknowledge entries (M15). */
  readonly quarantined: boolean;
  readonly quarantineReason: string | undefined;
  /** Warnings for the operator about what startup found. */
  readonly notes: readonly string[];
}

/** The content of a data directory, with the cleanup that must run before the first write to it. */
export interface LoadedDirectory extends Recovered {
  readonly snapshot: StoredSnapshot | undefined;
  readonly metadata: LoadedMetadata;
  /** Usable snapshots, newest last. */
  readonly snapshots: readonly StoredSnapshot[];
  readonly unusableSnapshots: readonly SnapshotFile[];
  /** Whether the newest snapshot was verified by reading all of it. */
  readonly isSnapshotRead: boolean;
  readonly pages: PageFile;
  /** Segments in order, under their final names. */
  readonly closed: readonly ClosedSegment[];
  readonly floor: Floor | undefined;
  readonly cleanup: Cleanup;
}

/** File changes that make the directory match the loaded log, such as removing what a crash left behind. */
export interface Cleanup {
  readonly leftovers: string[];
  /** Segments to remove in this order, each durably before the next, so that a crash leaves a prefix of the log. */
  readonly segments: string[];
  /** Closed segments that still end in unused zeroes after a crash, each with the length to truncate it to. */
  shorten: ClosedSegment[];
  /** Open segments that have entries. Startup closes them, and so keeps all that was acknowledged (L2). */
  close: { readonly name: string; readonly closed: ClosedSegment }[];
  /** Files that are written in place. They are rewritten because the last process's write may not be durable. */
  rewrite: FileInfo[];
}

/**
 * Reads a data directory (disk-format.md §6). Throws DiskError, and LOG_DAMAGED or FORMAT_UNSUPPORTED for content that
 * a crash cannot explain. `sink` receives the content of the snapshot to start from.
 *
 * The file is long because each step builds on the findings of the earlier ones.
 */
export async function loadDirectory(disk: Disk, sink?: SnapshotSink): Promise<LoadedDirectory> {
  const listing = sortListing(await withoutReplacedLog(disk, await disk.list()));
  const checkpoint = await loadCheckpoint(disk, listing.sizes);
  const notes: string[] = [];
  if (checkpoint !== undefined && sink?.placed !== undefined) {
    const pages = new PageFile(disk, checkpoint);
    const loaded = await load({ disk, listing, sink, pages, checkpoint });
    const isWhole = (listing.sizes.get(PAGES_NAME) ?? 0) >= pages.sizeBytes;
    if (loaded !== undefined) {
      if (isWhole && (await sink.placed(checkpoint.state, checkpoint.databases))) return loaded;
      notes.push(
        `${PAGES_NAME} is ${isWhole ? 'damaged' : 'missing or too short'}, ` +
          'so the node loads its data from the snapshot and the log instead. That is slower, but no data is lost. ' +
          'Unless somebody changed the file, check the disk: it may be failing',
      );
    }
  }
  const pages = new PageFile(disk, checkpoint, false);
  try {
    const loaded = must(await load({ disk, listing, sink, pages, checkpoint: undefined }));
    await pages.keep();
    return { ...loaded, notes: [...loaded.notes, ...notes] };
  } catch (error) {
    await pages.abort().catch(() => undefined);
    throw error;
  }
}

/** Returns the checkpoint's log index if startup would use the checkpoint, else 0. Throws like `loadDirectory`. */
export async function findCheckpoint(disk: Disk): Promise<number> {
  const listing = sortListing(await withoutReplacedLog(disk, await disk.list()));
  const checkpoint = await loadCheckpoint(disk, listing.sizes);
  if (checkpoint === undefined || !listing.sizes.has(PAGES_NAME)) return 0;
  const pages = new PageFile(disk, checkpoint);
  const loaded = await load({ disk, listing, sink: undefined, pages, checkpoint });
  return loaded === undefined ? 0 : checkpoint.state.index;
}

interface Source {
  readonly disk: Disk;
  readonly listing: DirectoryListing;
  readonly sink: SnapshotSink | undefined;
  readonly pages: PageFile;
  /** With a checkpoint, neither a snapshot nor the log before the checkpoint is read. */
  readonly checkpoint: Checkpoint | undefined;
}

/** Loads the directory. Returns undefined if the checkpoint belongs to another log. */
async function load(source: Source): Promise<LoadedDirectory | undefined> {
  const { disk, listing, sink, pages, checkpoint } = source;
  for (const file of listing.impossible) {
    throw logDamaged(
      { directory: disk.path, file },
      'its name has an invalid log index or term',
      'the whole file',
    );
  }
  const metadata = await loadMetadata(disk, listing.sizes);
  const storedFloor = await FLOOR_FILE.load(disk);
  // The listing leaves out the floor of a log that a recovery has replaced.
  const floor = listing.sizes.has(FLOOR_FILE.name) ? storedFloor : undefined;
  if (floor !== undefined) checkAgainstFloor(disk, metadata, floor.metadata);
  const mayLeaveOnDisk = sink !== undefined && sink.dropsCommands !== true && metadata.version > 0;
  const log = new LogLoader(source, await COMMIT_FILE.load(disk), mayLeaveOnDisk);
  const { notes, cleanup } = log;
  if (floor === undefined && listing.sizes.has(FLOOR_FILE.name)) {
    notes.push(
      `${FLOOR_FILE.name} cannot be read, so this startup cannot detect whether the end of the log was lost`,
    );
  }
  const snapshots = await log.loadSnapshots();
  const snapshot = snapshots.at(-1);
  await log.loadSegments(snapshot);
  const isRecovered = endsWithRecovery(listing, log);
  // dqlite's recovery copies data directories, so the file of past node starts may be another member's. Remove it.
  if (isRecovered) cleanup.leftovers.push(START_FILE.name);
  const wasReplaced = isRecovered && metadata.version === 0;
  if (wasReplaced && floor !== undefined) {
    notes.push(
      "the log was rewritten by dqlite's .reconfigure command, " +
        'so this node does not check whether entries acknowledged before that recovery are missing',
    );
    cleanup.leftovers.push(FLOOR_FILE.name, MEMBERS_NAME, COMMIT_FILE.name, CHECKPOINT_NAME);
  }
  const { firstIndex, lastIndex, lastTerm, entries } = log;
  const isUsable = log.matchesCheckpoint && !wasReplaced;
  if (checkpoint && !(isUsable && firstIndex <= checkpoint.state.index + 1)) return undefined;
  const floorInForce = wasReplaced ? undefined : floor;
  const suspectedLoss =
    metadata.suspectedLoss ?? lossBelowFloor(floorInForce, metadata.version, log);
  if (suspectedLoss !== undefined)
    notes.push(`the node is quarantined, because it may have lost data: ${suspectedLoss}`);
  cleanup.rewrite = ['metadata1', 'metadata2', ...(wasReplaced ? [] : [FLOOR_FILE.name])]
    .map((name) => ({ name, sizeBytes: listing.sizes.get(name) ?? 0 }))
    .filter(({ sizeBytes }) => sizeBytes > 0);
  return {
    ...termAndVote(metadata, log),
    metadata,
    snapshot,
    snapshots,
    unusableSnapshots: log.unusableSnapshots,
    state: checkpoint?.state ?? snapshot,
    firstIndex: logIndex(firstIndex),
    lastIndex: logIndex(lastIndex),
    lastTerm: toTerm(lastTerm),
    entries,
    committed: logIndex(wasReplaced ? 0 : Math.max(log.committed, snapshot?.index ?? 0)),
    readFrom: logIndex(Math.min(Math.max(log.readFrom, firstIndex), lastIndex + 1)),
    isSnapshotRead: checkpoint === undefined,
    pages,
    closed: log.closed,
    floor: floorInForce,
    quarantined: suspectedLoss !== undefined,
    quarantineReason: suspectedLoss,
    notes,
    cleanup,
  };
}

/** Returns term and vote. The term is at least the log's, as metadata files may be missing (disk-format.md §11). */
function termAndVote(
  { version, term, vote }: LoadedMetadata,
  { entries, lastTerm }: LogLoader,
): Pick<Recovered, 'term' | 'vote'> {
  let highest = lastTerm;
  if (version === 0) for (const entry of entries) highest = Math.max(highest, entry.term);
  return term < highest ? { term: toTerm(highest), vote: 0n } : { term, vote };
}

/**
 * Whether dqlite's recovery tool has added a configuration to this log (disk-format.md §11): the last segment has only
 * that entry, in term 1, and nothing was written since.
 */
function endsWithRecovery(listing: DirectoryListing, log: LogLoader): boolean {
  const last = log.entries.at(-1);
  const isAlone = log.closed.at(-1)?.first === log.lastIndex && log.lastIndex > 1;
  return isAlone && listing.open.length === 0 && last?.type === 'configuration' && last.term === 1;
}

function lossBelowFloor(
  floor: Floor | undefined,
  metadataVersion: number,
  log: LogLoader,
): string | undefined {
  if (floor === undefined || floor.metadata.version < metadataVersion) return undefined;
  if (floor.metadata.version > metadataVersion) {
    return (
      `version ${floor.metadata.version} of the metadata files (term and vote) had been written to disk, ` +
      `but only version ${metadataVersion} was found`
    );
  }
  if (log.lastIndex < floor.index) {
    return `entry ${floor.index} had been written to disk, but the log now ends at entry ${log.lastIndex}`;
  }
  const found = log.entries[floor.index - log.firstIndex];
  if (found !== undefined && found.term !== floor.term) {
    return `log entry ${floor.index} was written with term ${floor.term}, but now has term ${found.term}`;
  }
  return undefined;
}

/** Reads snapshots, then segments, and collects what must be cleaned up. */
class LogLoader {
  readonly notes: string[] = [];
  readonly cleanup: Cleanup;
  readonly unusableSnapshots: SnapshotFile[] = [];
  firstIndex = 1;
  lastTerm = 0;
  entries: Entry[] = [];
  /** Highest index of a loaded entry that the commit file or the checkpoint shows to be committed. */
  committed = 0;
  closed: readonly ClosedSegment[] = [];
  /** Whether the log contains the committed entry that the checkpoint names, which proves that they belong together. */
  matchesCheckpoint = false;
  readFrom = 1;
  readonly #source: Source;
  /** The committed position from the commit file. */
  readonly #storedCommit: CommittedPosition | undefined;
  /** Whether the data of committed commands may be left on disk, for the state machine to read again later. */
  readonly #mayLeaveOnDisk: boolean;
  readonly #leftOnDisk: ClosedSegment[] = [];
  /** The newest snapshot, if it is unusable. Startup then needs a log that reaches that snapshot's index. */
  #lostSnapshot: { readonly file: SnapshotFile; readonly error: unknown } | undefined;

  constructor(source: Source, position: CommittedPosition | undefined, mayLeaveOnDisk: boolean) {
    this.#source = source;
    this.#storedCommit = position;
    this.#mayLeaveOnDisk = mayLeaveOnDisk;
    const leftovers = [...source.listing.leftovers];
    this.cleanup = { leftovers, segments: [], shorten: [], close: [], rewrite: [] };
  }

  get lastIndex(): number {
    return this.firstIndex + this.entries.length - 1;
  }

  /** Returns the usable snapshots, newest last. Only the newest usable one is read to its end. */
  async loadSnapshots(): Promise<StoredSnapshot[]> {
    const { disk, listing, sink, pages, checkpoint } = this.#source;
    const usable: StoredSnapshot[] = [];
    for (const file of listing.snapshots.toReversed()) {
      try {
        const snapshot = await loadSnapshotInfo(disk, file, listing.sizes);
        const isRead = usable.length === 0 && checkpoint === undefined;
        if (isRead) await verifySnapshot(disk, snapshot, sink, pages);
        usable.unshift(snapshot);
      } catch (error) {
        if (!isDamage(error)) throw error;
        await pages.abort();
        if (usable.length === 0) this.#lostSnapshot ??= { file, error };
        this.unusableSnapshots.push(file);
        this.notes.push(`the snapshot ${file.name} is not used: ${error.message}`);
      }
    }
    return usable;
  }

  async loadSegments(snapshot: StoredSnapshot | undefined): Promise<void> {
    const { disk, listing, sink } = this.#source;
    const base = snapshot?.index ?? 0;
    const contiguous = this.#newestContiguous(this.#withoutTruncationRemains(listing.closed));
    this.firstIndex = contiguous[0]?.first ?? base + 1;
    this.#checkStart(base, contiguous[0]?.name ?? '');
    const unread = this.#unread(contiguous);
    for (const segment of unread) this.#addUnread(segment);
    const toRead = contiguous.slice(unread.length);
    const bytesToRead = totalBytes(toRead);
    sink?.logRead?.(0, bytesToRead);
    // The next segment is read from the disk while this one is checked.
    const read = (i: number): Promise<Uint8Array> | undefined =>
      toRead[i] && prefetch(readWhole(disk, toRead[i]));
    let next = read(0);
    for (const [i, segment] of toRead.entries()) {
      const bytes = must(await next, 'the next log segment was not prefetched');
      next = read(i + 1);
      const found = this.#scanClosed(segment, bytes);
      if (this.#canStayOnDisk(segment, found)) this.#leftOnDisk.push(segment);
      this.#addEntries(found);
      sink?.logRead?.(segment.sizeBytes, bytesToRead);
    }
    await this.#readOpenSegments();
    if (this.committed < (this.#storedCommit?.index ?? 0)) await this.#readLeftOnDisk();
    this.readFrom =
      (this.#leftOnDisk.at(-1)?.last ?? unread.at(-1)?.last ?? this.firstIndex - 1) + 1;
    // A damaged newest snapshot may be skipped only if the log has all entries that it covered. Open segments alone
    // cannot prove that: their first index is unknown and may be after the snapshot (L6).
    const lost = this.#lostSnapshot;
    if (lost && (contiguous.length === 0 || Math.max(this.lastIndex, base) < lost.file.index))
      throw lost.error;
    this.lastTerm = this.entries.at(-1)?.term ?? snapshot?.term ?? 0;
    if (snapshot !== undefined && this.#isBehind(snapshot)) this.#replaceBy(snapshot, contiguous);
    else {
      const shortened = new Map(this.cleanup.shorten.map((each) => [each.name, each]));
      const closing = this.cleanup.close.map(({ closed }) => closed);
      this.closed = [...contiguous.map((each) => shortened.get(each.name) ?? each), ...closing];
    }
    assert(
      (this.closed.at(-1)?.last ?? this.lastIndex) === this.lastIndex,
      'the last log segment must end at the last log entry',
    );
  }

  #replaceBy({ index, term }: StoredSnapshot, closed: readonly ClosedSegment[]): void {
    const { cleanup } = this;
    for (const { name } of [...closed, ...cleanup.close].toReversed()) cleanup.segments.push(name);
    cleanup.close = [];
    cleanup.shorten = [];
    this.entries = [];
    this.firstIndex = index + 1;
    this.lastTerm = term;
    this.committed = 0;
  }

  /**
   * Whether a segment's commands may be dropped from memory and reread later. They must be committed (L13). Commands
   * from a newer release are always kept in memory, so that startup can refuse them.
   */
  #canStayOnDisk({ last }: ClosedSegment, entries: readonly Entry[]): boolean {
    if (!this.#mayLeaveOnDisk || last >= (this.#storedCommit?.index ?? 0)) return false;
    return entries.every(({ type, data }) => type !== 'command' || isKnownCommand(data));
  }

  /**
   * Loads the entry data that was left on disk because it seemed committed. Needed when the log lacks the entry that
   * the commit file names, since those earlier entries may then be uncommitted.
   */
  async #readLeftOnDisk(): Promise<void> {
    for (const segment of this.#leftOnDisk.splice(0)) {
      const found = this.#scanClosed(segment, await readWhole(this.#source.disk, segment));
      const at = segment.first - this.firstIndex;
      for (const [i, entry] of found.entries()) this.entries[at + i] = entry;
    }
  }

  /** Returns the segments that need not be read, because the checkpoint covers their entries and terms. */
  #unread(segments: readonly ClosedSegment[]): readonly ClosedSegment[] {
    const { checkpoint } = this.#source;
    if (checkpoint === undefined) return [];
    const { state, committed, terms } = checkpoint;
    const isKnown = (segments[0]?.first ?? 0) > (terms[0]?.index ?? 0);
    const end = Math.min(state.index, committed.index - 1);
    return isKnown ? segments.filter(({ last }) => last <= end) : [];
  }

  /** Adds placeholder entries for a segment that is not read, with terms from the checkpoint. */
  #addUnread({ first, last }: ClosedSegment): void {
    const terms = this.#source.checkpoint?.terms ?? [];
    for (const [i, { index, term }] of terms.entries()) {
      const end = Math.min(last + 1, terms[i + 1]?.index ?? last + 1);
      const entry: Entry = { term: toTerm(term), type: 'command', data: NO_DATA };
      for (let at = Math.max(first, index); at < end; at++) this.entries.push(entry);
    }
  }

  /** Adds the entries of a segment. Data that is not needed does not stay in memory. */
  #addEntries(found: readonly Entry[]): void {
    const { sink, checkpoint } = this.#source;
    const first = this.lastIndex + 1;
    this.#findCommitted(this.#storedCommit, first, found);
    if (this.#findCommitted(checkpoint?.committed, first, found)) this.matchesCheckpoint = true;
    const isLeft = sink?.dropsCommands === true || this.#leftOnDisk.at(-1)?.first === first;
    for (const entry of found) this.entries.push(isLeft ? withoutCommandData(entry) : entry);
  }

  /** Whether `found` has the committed entry at `position`, as a checkpoint needs (L12). If so, raises the commit index. */
  #findCommitted(
    position: CommittedPosition | undefined,
    first: number,
    found: readonly Entry[],
  ): boolean {
    const entry = position && found[position.index - first];
    if (position === undefined || entry === undefined || !isCommitted(entry, position))
      return false;
    this.committed = Math.max(this.committed, position.index);
    return true;
  }

  /**
   * Drops the remains of an interrupted truncation, which writes the shortened segment before it removes the long one.
   * If a crash left both, the long one wins, as if the truncation had never happened.
   */
  #withoutTruncationRemains(closed: readonly ClosedSegment[]): ClosedSegment[] {
    return closed.filter((segment, at) => {
      const longer = closed[at + 1];
      if (longer === undefined || longer.first !== segment.first) return true;
      this.notes.push(
        `the log segment ${segment.name} is discarded, because ${longer.name} holds the same entries`,
      );
      this.cleanup.segments.push(segment.name);
      return false;
    });
  }

  /** Returns the segments after the log's last gap. Earlier ones are older than a snapshot and get removed (L3). */
  #newestContiguous(closed: readonly ClosedSegment[]): ClosedSegment[] {
    let from = Math.max(0, closed.length - 1);
    while (from > 0 && closed[from - 1].last === closed[from].first - 1) from--;
    for (const { name, last } of closed.slice(0, from)) {
      const next = closed[from];
      if (last >= next.first) {
        const location = { directory: this.#source.disk.path, file: name };
        throw logDamaged(location, `it overlaps ${next.name}`, `entries ${next.first} to ${last}`);
      }
      this.cleanup.segments.push(name);
    }
    return closed.slice(from);
  }

  #checkStart(base: number, file: string): void {
    const start = this.firstIndex;
    if (start <= base + 1) return;
    const lost = this.#lostSnapshot;
    const why = lost === undefined ? '' : ` (${lost.file.name} cannot be used)`;
    const what = `the log begins at entry ${start}, and no snapshot covers the entries before that${why}`;
    const location = { directory: this.#source.disk.path, file: lost?.file.name ?? file };
    throw logDamaged(location, what, `entries ${base + 1} to ${start - 1}`);
  }

  /** Whether the log ends before the snapshot, or conflicts with it after an interrupted snapshot install (S14). */
  #isBehind({ index, term }: StoredSnapshot): boolean {
    if (this.lastIndex < index) return true;
    const covered = this.entries[index - this.firstIndex];
    // The snapshot wins even if the log's entry has a higher term. That entry was then never committed, and a still
    // later leader committed the older one in its place (Raft paper, figure 8).
    if (covered === undefined || covered.term === term) return false;
    this.notes.push(
      `the log entries from ${this.firstIndex} on are discarded, because the snapshot at entry ${index} replaces them`,
    );
    return true;
  }

  #scanClosed(segment: ClosedSegment, bytes: Uint8Array): readonly Entry[] {
    const location = { directory: this.#source.disk.path, file: segment.name };
    const scanned = scanClosedSegment(bytes, segment.first, segment.last, location);
    if (scanned.torn) this.cleanup.shorten.push({ ...segment, sizeBytes: scanned.usedBytes });
    return scanned.entries;
  }

  async #readOpenSegments(): Promise<void> {
    const { disk, listing } = this.#source;
    let torn: OpenSegmentFile | undefined;
    for (const file of listing.open) {
      const bytes = await readSparse(disk, file);
      const first = this.lastIndex + 1;
      const location = { directory: disk.path, file: file.name };
      const scanned = scanOpenSegment(bytes, first, location);
      if (scanned.torn)
        this.notes.push(
          `the log segment ${file.name} ends with an incomplete write, which is discarded`,
        );
      if (scanned.entries.length > 0) {
        if (torn !== undefined) {
          const what = `it ends with an incomplete write, although ${file.name} was written after it`;
          throw logDamaged({ ...location, file: torn.name }, what, `entries from ${first}`);
        }
        this.#addEntries(scanned.entries);
        const last = this.lastIndex;
        const name = closedSegmentName(first, last);
        const closed = { name, first, last, sizeBytes: scanned.usedBytes };
        this.cleanup.close.push({ name: file.name, closed });
      } else this.cleanup.leftovers.push(file.name);
      if (scanned.torn) torn ??= file;
    }
  }
}

function withoutCommandData({ term, type, data }: Entry): Entry {
  return { term, type, data: type === 'command' ? NO_DATA : data.slice() };
}
