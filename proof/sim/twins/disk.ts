import {
  type Clock,
  type Disk,
  DiskError,
  type DiskFile,
  type FileInfo,
  type OpenMode,
  type Random,
} from '../../../src/common/base/index.ts';
import { RetryingDisk } from '../../../src/common/platform/index.ts';
import { DirectoryImage, type FileImage, SECTOR_BYTES } from './disk-image.ts';
import { Overlapping } from './overlapping.ts';

/** Kinds of disk calls, for fault hooks and statistics. */
export type DiskCallKind =
  | 'list'
  | 'open'
  | 'create'
  | 'rename'
  | 'remove'
  | 'sync-directory'
  | 'lock'
  | 'read'
  | 'write'
  | 'write-durable'
  | 'sync'
  | 'allocate'
  | 'truncate'
  | 'close';

export interface DiskCall {
  /** Running number from 1 over the life of the simulated disk. */
  readonly number: number;
  readonly kind: DiskCallKind;
  /** Name of the file; empty for calls on the directory. */
  readonly name: string;
}

/** These calls change nothing on the disk, so a crash cannot interrupt them. */
const WITHOUT_EFFECT: ReadonlySet<DiskCallKind> = new Set([
  'list',
  'open',
  'lock',
  'read',
  'close',
]);

/** Calls that wait for the medium, even if the operating system has cached the file. */
const SYNCS: ReadonlySet<DiskCallKind> = new Set(['write-durable', 'sync', 'sync-directory']);

/** Which calls of a hung disk do not end. With 'next-sync' it is a single one, and other files keep working. */
export const HANG_SCOPES = ['all', 'syncs', 'next-sync'] as const;
export type HangScope = (typeof HANG_SCOPES)[number];

interface Hang {
  readonly scope: HangScope;
  /** Each function lets one call continue. */
  readonly waiting: (() => void)[];
}

/** How one call goes wrong. */
export type DiskFault =
  /** The call fails with this code and has no effect; a sync loses pages. */
  | { readonly kind: 'error'; readonly code: string }
  /** A write does a part of its work, then fails with this code. */
  | { readonly kind: 'short'; readonly code: string }
  /** Programs see a durable write, but a part of it never reaches the medium, whatever sync follows. */
  | { readonly kind: 'lost'; readonly code: string }
  /** Power is lost before the call has any effect, or after its effect in memory. */
  | { readonly kind: 'crash-before' }
  | { readonly kind: 'crash-after' }
  /** The process is killed after the effect in memory. The next process sees it, but it is not durable. */
  | { readonly kind: 'kill-after' };

/**
 * How another program holds files, as on Windows. A reader only keeps a rename from replacing its file (EPERM). A file
 * that is not shared cannot be opened, renamed or removed either (EBUSY).
 */
export type Hold = 'reader' | 'unshared';

/** How programs see the files of an encrypted disk. */
export interface DiskView {
  /** The text of the key file. */
  readonly encryptionKey: string;
  mount(disk: Disk): Disk;
  /** Content that programs read in a file, from `offset` to `end` or the end of the file. */
  content(file: Uint8Array, offset: number, end: number): Uint8Array;
}

export interface SimulatedDiskOptions {
  /** Default: the files as they are. */
  readonly view?: DiskView | undefined;
  readonly random: Random;
  /** Required if there is a latency. */
  readonly clock?: Clock;
  /** Range of the time of each call. Missing: calls end in the next microtask. */
  readonly latencyMs?: { readonly min: number; readonly max: number };
  /** Writes beyond this fail with ENOSPC. */
  readonly capacityBytes?: number;
  /** A disk that reports syncs as done without doing them. Off by default. */
  readonly lyingSyncs?: boolean;
  /** Called before each call. */
  readonly fault?: (call: DiskCall) => DiskFault | undefined;
  readonly path?: string;
}

/**
 * A disk that can lose power. It outlives the processes that use it. Each process gets a view by `mount()`, and after
 * `crash()` every earlier view fails with ECRASHED. The same seed and the same calls give the same disk.
 */
export class SimulatedDisk {
  readonly path: string;
  readonly #options: SimulatedDiskOptions;
  readonly #directory = new DirectoryImage();
  #life = 0;
  #lockedInLife = -1;
  #calls = 0;
  #capacityBytes: number;
  #lyingSyncs: boolean;
  readonly #slowness = new Overlapping((factors) => Math.max(1, ...factors));
  readonly #shortage = new Overlapping((bytes) => Math.min(...bytes));
  readonly #holds = new Set<{ readonly names: readonly string[]; readonly hold: Hold }>();
  readonly #hangs = new Set<Hang>();
  #fault: ((call: DiskCall) => DiskFault | undefined) | undefined;

  constructor(options: SimulatedDiskOptions) {
    this.#options = options;
    this.path = options.path ?? '/simulated';
    this.#capacityBytes = options.capacityBytes ?? Number.POSITIVE_INFINITY;
    this.#fault = options.fault;
    this.#lyingSyncs = options.lyingSyncs ?? false;
  }

  /** Calls made so far. */
  get calls(): number {
    return this.#calls;
  }

  /** Undefined = the disk is not encrypted. */
  get encryptionKey(): string | undefined {
    return this.#options.view?.encryptionKey;
  }

  /** Returns the view of a new process. With a clock, it waits for held files as a real disk does. */
  mount(): Disk {
    const { clock, view } = this.#options;
    const mounted = new MountedDisk(this, this.#life);
    const disk = clock === undefined ? mounted : new RetryingDisk(mounted, clock);
    return view?.mount(disk) ?? disk;
  }

  /** Loses power: all views end, unsynced changes survive only in part, and locks are free again. */
  crash(): void {
    this.#life++;
    this.#directory.crash(this.#options.random);
  }

  /** Kills the process (SIGKILL): its view ends, and the operating system keeps everything that was written. */
  kill(): void {
    this.#life++;
  }

  /** Replaces the fault hook. */
  setFault(fault: ((call: DiskCall) => DiskFault | undefined) | undefined): void {
    this.#fault = fault;
  }

  /** Multiplies the time of each call, until the returned function is called. */
  slowDown(factor: number): () => void {
    return this.#slowness.begin(factor);
  }

  /** Calls that begin from now on neither end nor fail, until the returned function is called. Restarts do not help. */
  hang(scope: HangScope = 'all'): () => void {
    const hang: Hang = { scope, waiting: [] };
    this.#hangs.add(hang);
    return () => this.#endHang(hang);
  }

  /** Whether a call is hanging now. Until one is, no program can know that the disk hangs. */
  get hasHungCall(): boolean {
    return [...this.#hangs].some(({ waiting }) => waiting.length > 0);
  }

  #endHang(hang: Hang): void {
    this.#hangs.delete(hang);
    for (const resume of hang.waiting.splice(0)) resume();
  }

  /** Leaves only little free space to the owner of the disk, until the returned function is called. */
  fillUp(bytes: number): () => void {
    return this.#shortage.begin(bytes);
  }

  /** Lets another program hold the files with these names, until the returned function is called. */
  hold(names: readonly string[], hold: Hold): () => void {
    const held = { names, hold };
    this.#holds.add(held);
    return () => this.#holds.delete(held);
  }

  /** Fails if another program holds the file that a call uses, or the one that it replaces. Only for views. */
  checkHolds(used: string, replaced?: string): void {
    for (const { names, hold } of this.#holds) {
      const has = (name: string): boolean =>
        names.includes(name) && this.#directory.names.has(name);
      if (hold === 'unshared' && has(used)) throw new DiskError('EBUSY', `${used} is held`);
      if (replaced !== undefined && has(replaced))
        throw new DiskError('EPERM', `${replaced} is held`);
    }
  }

  /** Ends all delays, hangs, shortages of space and holds. */
  relieve(): void {
    for (const hang of this.#hangs) this.#endHang(hang);
    this.#holds.clear();
    this.#slowness.clear();
    this.#shortage.clear();
  }

  setCapacity(bytes: number): void {
    this.#capacityBytes = bytes;
  }

  /** Returns the current content of a file, for checks and for damage. Throws DiskError ENOENT. */
  image(name: string): FileImage {
    return this.#directory.get(name);
  }

  /** Returns a part of a file as programs read it. */
  content(name: string, offset: number, end: number): Uint8Array {
    const { content } = this.image(name);
    return this.#options.view?.content(content, offset, end) ?? content.subarray(offset, end);
  }

  names(): string[] {
    return [...this.#directory.names.keys()].sort();
  }

  /** Adds a durable file, as if it had always been there. */
  put(name: string, bytes: Uint8Array): void {
    this.#directory.remove(name);
    this.#directory.create(name).fill(bytes.slice());
    this.#directory.sync();
  }

  /** Removes a file, durably. */
  erase(name: string): void {
    this.#directory.remove(name);
    this.#directory.sync();
  }

  /** Returns what programs certainly find in this file after a crash; undefined = not even its name. */
  durable(name: string): Uint8Array | undefined {
    const bytes = this.#directory.durable.get(name)?.durable();
    return bytes && (this.#options.view?.content(bytes, 0, bytes.length) ?? bytes);
  }

  /** Returns a separate disk with the content of this one after the worst crash, without anything unsynced. */
  afterWorstCrash(): SimulatedDisk {
    const { random, view } = this.#options;
    const copy = new SimulatedDisk({ random, view, path: this.path });
    for (const [name, file] of this.#directory.durable) {
      copy.#directory.create(name).fill(file.durable());
    }
    copy.#directory.sync();
    return copy;
  }

  get usedBytes(): number {
    let sum = 0;
    for (const file of this.#directory.names.values()) sum += file.size;
    return sum;
  }

  /**
   * One call of a view: its delay, its fault, then its effect. `partial`: the effect of a short write. `finish`: what
   * holds only after the call has ended. Only for views.
   */
  async call<T>(
    life: number,
    kind: DiskCallKind,
    name: string,
    run: (directory: DirectoryImage) => T,
    partial?: () => void,
    finish?: () => void,
  ): Promise<T> {
    for (const hang of this.#hangs) {
      if (catches(hang, kind)) await new Promise<void>((resume) => hang.waiting.push(resume));
    }
    const whole = WITHOUT_EFFECT.has(kind);
    await this.#delay(whole ? 1 : 0.5);
    this.#checkLife(life);
    const number = ++this.#calls;
    const fault = this.#fault?.({ number, kind, name });
    if (fault?.kind === 'crash-before') this.crash();
    this.#checkLife(life);
    if (fault?.kind === 'short') partial?.();
    if (fault?.kind === 'lost' && kind === 'write-durable') run(this.#directory);
    if (fault?.kind === 'error' || fault?.kind === 'short' || fault?.kind === 'lost') {
      const loses = kind === 'sync' || (fault.kind === 'lost' && kind === 'write-durable');
      if (loses) this.#directory.names.get(name)?.failSync(this.#options.random);
      throw new DiskError(fault.code, `cannot ${kind} ${name}: ${fault.code} (simulated)`);
    }
    let result: T;
    try {
      result = run(this.#directory);
    } finally {
      if (fault?.kind === 'crash-after') this.crash();
      if (fault?.kind === 'kill-after') this.kill();
    }
    // The other half of the time passes after the effect in memory, so a crash can interrupt the call.
    if (!whole) await this.#delay(0.5);
    this.#checkLife(life);
    finish?.();
    return result;
  }

  /** Takes the lock for a view. */
  takeLock(life: number): void {
    if (this.#lockedInLife === life) {
      throw new DiskError('ELOCKED', `another process is using the data directory ${this.path}`);
    }
    this.#lockedInLife = life;
  }

  releaseLock(life: number): void {
    if (this.#lockedInLife === life) this.#lockedInLife = -1;
  }

  /** Fails with ENOSPC if a file cannot grow by this much. */
  checkSpace(growthBytes: number): void {
    if (
      growthBytes > 0 &&
      this.usedBytes + growthBytes > Math.min(this.#capacityBytes, this.#shortage.value)
    ) {
      throw new DiskError('ENOSPC', 'no space left on the simulated disk');
    }
  }

  get random(): Random {
    return this.#options.random;
  }

  get lyingSyncs(): boolean {
    return this.#lyingSyncs;
  }

  /** From now on syncs are reported as done without being done. */
  lie(): void {
    this.#lyingSyncs = true;
  }

  #checkLife(life: number): void {
    if (life !== this.#life) throw new DiskError('ECRASHED', 'the simulated process is dead');
  }

  #delay(share: number): Promise<void> {
    const { latencyMs, clock, random } = this.#options;
    if (!latencyMs || !clock) return Promise.resolve();
    const drawn = latencyMs.min + random.float() * (latencyMs.max - latencyMs.min);
    const delayMs = drawn * this.#slowness.value * share;
    return new Promise((resolve) => clock.after(delayMs, resolve));
  }
}

function catches({ scope, waiting }: Hang, kind: DiskCallKind): boolean {
  if (scope === 'all') return true;
  return SYNCS.has(kind) && (scope === 'syncs' || waiting.length === 0);
}

class MountedDisk implements Disk {
  readonly path: string;
  readonly #disk: SimulatedDisk;
  readonly #life: number;

  constructor(disk: SimulatedDisk, life: number) {
    this.#disk = disk;
    this.#life = life;
    this.path = disk.path;
  }

  list(): Promise<FileInfo[]> {
    return this.#disk.call(this.#life, 'list', '', ({ names }) =>
      [...names].map(([name, file]) => ({ name, sizeBytes: file.size })),
    );
  }

  open(name: string, mode: OpenMode): Promise<DiskFile> {
    const kind = mode === 'create' ? 'create' : 'open';
    return this.#disk.call(this.#life, kind, name, (directory) => {
      this.#disk.checkHolds(name);
      const image = mode === 'create' ? directory.create(name) : directory.get(name);
      return new SimulatedFile(this.#disk, this.#life, name, image);
    });
  }

  rename(from: string, to: string): Promise<void> {
    return this.#disk.call(this.#life, 'rename', from, (directory) => {
      this.#disk.checkHolds(from, to);
      directory.rename(from, to);
    });
  }

  remove(name: string): Promise<void> {
    return this.#disk.call(this.#life, 'remove', name, (directory) => {
      this.#disk.checkHolds(name);
      directory.remove(name);
    });
  }

  syncDirectory(): Promise<void> {
    return this.#disk.call(this.#life, 'sync-directory', '', (directory) => {
      if (!this.#disk.lyingSyncs) directory.sync();
    });
  }

  lock(): Promise<{ release(): Promise<void> }> {
    return this.#disk.call(this.#life, 'lock', 'dqlite-lock', () => {
      this.#disk.takeLock(this.#life);
      return { release: async () => this.#disk.releaseLock(this.#life) };
    });
  }
}

class SimulatedFile implements DiskFile {
  readonly #disk: SimulatedDisk;
  readonly #life: number;
  readonly #name: string;
  readonly #image: FileImage;
  #last: Promise<unknown> = Promise.resolve();
  #closed = false;

  constructor(disk: SimulatedDisk, life: number, name: string, image: FileImage) {
    this.#disk = disk;
    this.#life = life;
    this.#name = name;
    this.#image = image;
  }

  read(offset: number, target: Uint8Array): Promise<number> {
    return this.#call('read', () => this.#image.read(offset, target));
  }

  write(offset: number, chunks: readonly Uint8Array[]): Promise<void> {
    return this.#call(
      'write',
      () => this.#write(offset, chunks, 1),
      () => this.#write(offset, chunks, this.#disk.random.float()),
    );
  }

  writeDurable(offset: number, chunks: readonly Uint8Array[]): Promise<void> {
    const length = chunks.reduce((sum, chunk) => sum + chunk.length, 0);
    return this.#call(
      'write-durable',
      () => this.#write(offset, chunks, 1),
      () => this.#write(offset, chunks, this.#disk.random.float()),
      () => {
        if (!this.#disk.lyingSyncs) this.#image.syncRange(offset, length);
      },
    );
  }

  sync(): Promise<void> {
    return this.#call('sync', () => {
      if (!this.#disk.lyingSyncs) this.#image.sync();
    });
  }

  allocate(sizeBytes: number): Promise<void> {
    return this.#call(
      'allocate',
      () => {
        this.#disk.checkSpace(sizeBytes - this.#image.size);
        this.#image.allocate(sizeBytes);
      },
      () => this.#image.allocate(Math.floor(this.#disk.random.float() * sizeBytes)),
    );
  }

  truncate(sizeBytes: number): Promise<void> {
    return this.#call('truncate', () => this.#image.truncate(sizeBytes));
  }

  close(): Promise<void> {
    const closed = this.#call('close', () => undefined);
    this.#closed = true;
    return closed;
  }

  #call<T>(
    kind: DiskCallKind,
    run: () => T,
    partial?: () => void,
    finish?: () => void,
  ): Promise<T> {
    if (this.#closed) return Promise.reject(new DiskError('EBADF', `${this.#name} is closed`));
    const go = () => this.#disk.call(this.#life, kind, this.#name, run, partial, finish);
    const result = this.#last.then(go, go);
    this.#last = result.catch(() => undefined);
    return result;
  }

  /** Writes the chunks, or a part that ends with a sector, since sectors are written as a whole or not at all. */
  #write(offset: number, chunks: readonly Uint8Array[], part: number): void {
    const length = chunks.reduce((sum, chunk) => sum + chunk.length, 0);
    this.#disk.checkSpace(offset + length - this.#image.size);
    const end = Math.floor((offset + length * part) / SECTOR_BYTES) * SECTOR_BYTES;
    let left = part === 1 ? length : Math.max(0, end - offset);
    let at = offset;
    for (const chunk of chunks) {
      const taken = Math.min(left, chunk.length);
      this.#image.write(at, chunk.subarray(0, taken));
      at += taken;
      left -= taken;
    }
  }
}
