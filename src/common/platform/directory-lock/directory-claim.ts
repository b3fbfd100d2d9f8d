import { randomBytes } from 'node:crypto';
import { constants } from 'node:fs';
import { open, readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { codeOf, DiskError, ignore, isHeldFile, type Logger, utf8 } from '../../base/index.ts';
import { closeFile, diskError, openFile, urgentCall } from '../files/file-call.ts';
import { processName } from '../process-name.ts';
import { clearInterval, performance, setInterval } from '../timers/real-timers.ts';
import { holdSocket, isHeld } from './live-socket.ts';

/**
 * Name of a claim file, which marks the directory as in use: the host's boot id, whether the owner holds the flock,
 * and a random number. With all data in the name, a claim is never half written. The content is only for humans.
 */
const CLAIM = /^quorate-lock-([0-9a-f]{8})-(flock|alone)-[0-9a-f]{12}$/;
/** Suffix of a Unix socket beside a claim (lock) file. It accepts connections as long as the file's owner is alive. */
const SOCKET_SUFFIX = '.live';
/** Identifies a boot of a host, and is the same in all its containers. */
const BOOT_ID = '/proc/sys/kernel/random/boot_id';
const UNKNOWN_BOOT = '00000000';

const FIRST_BYTE = utf8('p');

/** Interval at which the process that uses a directory touches its claim (lock) file, to show that it is alive. */
const RENEWAL_MS = 1_000;
/** For this long after touching its claim (lock) file, a process may write without checking that it still exists. */
const TRUST_MS = 2_000;
/** Another process may remove a claim (lock) file that was not touched for this long. Longer than `TRUST_MS`. */
const SILENCE_MS = 5_000;
const POLL_MS = 100;
/** If two processes claim the directory at once, one of them backs off. The other waits this long for it to do so. */
const BACK_OFF_MS = 1_000;
/** A network file system reports ESTALE for a file that another host has removed. */
const GONE = ['ENOENT', 'ESTALE'];

export interface ClaimOptions {
  /** Whether this process has the operating system's lock on the directory. */
  readonly isLocked: boolean;
  readonly log: Logger;
  /** Called once when another process has taken the directory over. */
  readonly lost: (error: DiskError) => void;
}

/**
 * A file that marks a data directory as used by this process. The operating system's lock is not enough: the `flock`
 * command may be missing in a container, and on some network file systems a lock is visible to one host only.
 * Claims work on any file system, without a common clock.
 *
 * Every process first writes its claim and then looks for others, so that of two processes at least one sees the other.
 * A socket shows at once whether an owner on the same host is alive, even in another container. An owner on another
 * host must keep renewing its claim. An owner that was frozen too long finds its claim gone before its next write.
 */
export class DirectoryClaim {
  readonly #directory: string;
  readonly #name: string;
  readonly #options: ClaimOptions;
  /** Closes the socket that shows that this process is alive; undefined if the file system has no sockets. */
  #closeSocket: (() => Promise<void>) | undefined;
  #timer: NodeJS.Timeout | undefined;
  #renewedAt = now();
  #loss: DiskError | undefined;
  #isReleased = false;

  private constructor(directory: string, name: string, options: ClaimOptions) {
    this.#directory = directory;
    this.#name = name;
    this.#options = options;
  }

  /** Throws DiskError ELOCKED if another process uses the directory, and errors of the system. */
  static async take(directory: string, options: ClaimOptions): Promise<DirectoryClaim> {
    const lock = options.isLocked ? 'flock' : 'alone';
    const name = `quorate-lock-${await bootId()}-${lock}-${randomBytes(6).toString('hex')}`;
    const claim = new DirectoryClaim(directory, name, options);
    claim.#closeSocket = await withSocket(directory, name, (path) =>
      holdSocket(path).catch(() => undefined),
    );
    try {
      await create(join(directory, name), `${processName()}\n`);
      claim.#timer = setInterval(
        () => void claim.#renew().catch(() => undefined),
        RENEWAL_MS,
      ).unref();
      const rivals = (await listClaims(directory)).filter((other) => other !== name);
      await Promise.all(rivals.map((rival) => claim.#removeOnceDead(rival)));
    } catch (error) {
      await claim.release();
      throw error;
    }
    return claim;
  }

  /** Call and await this before each write. Rejects with DiskError ELOCKED if the directory was taken over (S9). */
  check(): Promise<void> | undefined {
    if (this.#loss !== undefined) return Promise.reject(this.#loss);
    const { running, wall } = this.#renewedAt;
    // Measure the time since the last renewal on both clocks, and take the larger: the monotonic clock may stop while
    // the host sleeps, and the wall clock may have been adjusted.
    const ageMs = Math.max(performance.now() - running, Math.abs(Date.now() - wall));
    return ageMs < TRUST_MS ? undefined : this.#renew();
  }

  async release(): Promise<void> {
    this.#isReleased = true;
    clearInterval(this.#timer);
    await removeEndedClaim(this.#directory, this.#name);
    await this.#closeSocket?.();
  }

  async #renew(): Promise<void> {
    const at = now();
    const path = join(this.#directory, this.#name);
    try {
      await renew(path);
      this.#renewedAt = at;
    } catch (error) {
      throw isGone(error) ? this.#lose() : diskError(error, `renew ${path}`);
    }
  }

  #lose(): DiskError {
    if (this.#loss === undefined) {
      clearInterval(this.#timer);
      this.#loss = new DiskError(
        'ELOCKED',
        `this process has lost its lock on the data directory ${this.#directory}: either it was ` +
          'suspended and another process took over, or its lock file was deleted',
      );
      if (!this.#isReleased) this.#options.lost(this.#loss);
    }
    return this.#loss;
  }

  /** Removes another process's claim (lock) file once that process is certainly gone. Throws ELOCKED if it lives. */
  async #removeOnceDead(rival: string): Promise<void> {
    const owner = await ownerName(this.#directory, rival);
    const deadline = performance.now() + BACK_OFF_MS;
    while (await this.#isAlive(rival, owner)) {
      if (rival < this.#name || performance.now() > deadline) {
        throw lockedError(this.#directory, owner);
      }
      await sleep(POLL_MS);
    }
    await removeEndedClaim(this.#directory, rival);
  }

  async #isAlive(rival: string, owner: string): Promise<boolean> {
    const [, boot, lock] = CLAIM.exec(rival) ?? [];
    const [, ownBoot] = CLAIM.exec(this.#name) ?? [];
    // Other systems have no boot id, and their lock also holds on a network share.
    if (boot === ownBoot && (boot !== UNKNOWN_BOOT || process.platform !== 'linux')) {
      // The claim's owner held the flock on this same host. This process holds it now, so the owner has exited.
      if (lock === 'flock' && this.#options.isLocked) return false;
      const answer = await withSocket(this.#directory, rival, isHeld);
      if (answer !== undefined) return answer;
    }
    const before = await renewalOf(this.#directory, rival);
    if (before === undefined) return false;
    this.#options.log(
      'warn',
      `the data directory is marked as in use by ${owner}; waiting ${SILENCE_MS / 1_000} s to see whether ` +
        'that process is alive',
      { directory: this.#directory },
    );
    const until = performance.now() + SILENCE_MS;
    while (performance.now() < until) {
      await sleep(POLL_MS);
      const renewal = await renewalOf(this.#directory, rival);
      if (renewal !== before) return renewal !== undefined;
    }
    await removeClaim(this.#directory, rival);
    // The other process may have renewed its claim just before we removed it, and can then write for `TRUST_MS` more.
    await sleep(TRUST_MS);
    return false;
  }
}

/** Returns the name of the live process on this host that uses a data directory; undefined if there is none. */
export async function ownerOf(directory: string): Promise<string | undefined> {
  const boot = await bootId();
  for (const name of await listClaims(directory)) {
    const isHere = name.includes(`-${boot}-`);
    if (isHere && (await withSocket(directory, name, isHeld))) return ownerName(directory, name);
  }
  return undefined;
}

export function lockedError(directory: string, owner = 'another process'): DiskError {
  return new DiskError(
    'ELOCKED',
    `${owner} is using the data directory ${directory}: only one node at a time can use a directory`,
  );
}

async function listClaims(directory: string): Promise<readonly string[]> {
  return (await readdir(directory)).filter((name) => CLAIM.test(name));
}

async function ownerName(directory: string, name: string): Promise<string> {
  const text = await readFile(join(directory, name), 'utf8').catch(() => '');
  return text.trim() || 'another process';
}

/**
 * Returns when a claim (lock) file was last touched, by its owner's clock; undefined if the file is gone. Opens the
 * file each time, because that makes network file systems ask their server instead of their cache.
 */
async function renewalOf(directory: string, name: string): Promise<bigint | undefined> {
  try {
    const file = await open(join(directory, name));
    const { mtimeNs } = await file.stat({ bigint: true }).finally(() => file.close());
    return mtimeNs;
  } catch (error) {
    if (isGone(error)) return undefined;
    throw error;
  }
}

async function renew(path: string): Promise<void> {
  const time = new Date();
  try {
    await urgentCall(`renew ${path}`, ['utimes', path, time, time]);
  } catch (error) {
    if (isGone(error)) throw error;
    // Some volumes refuse to set file times, for example if all files belong to another user. A write also updates the
    // times, and rewriting the first byte needs no disk space.
    const file = await openFile(path, constants.O_RDWR);
    await urgentCall(`renew ${path}`, ['writev', file, [FIRST_BYTE], 0]).finally(() =>
      closeFile(path, file),
    );
  }
}

async function removeClaim(directory: string, name: string): Promise<void> {
  for (const each of [name, name + SOCKET_SUFFIX]) {
    await urgentCall(`remove ${each}`, ['unlink', join(directory, each)]).catch(ignore(...GONE));
  }
}

/** Leaves the file if a virus scanner holds it. Its owner writes no more, and the next owner removes it. */
async function removeEndedClaim(directory: string, name: string): Promise<void> {
  await removeClaim(directory, name).catch((error: unknown) => {
    if (!isHeldFile(error)) throw error;
  });
}

async function create(path: string, text: string): Promise<void> {
  const file = await open(path, 'wx', 0o600);
  // Ignore a failed write, as on a full disk: only the file's name matters.
  await file.write(text).catch(() => undefined);
  await file.close();
}

async function bootId(): Promise<string> {
  const id = await readFile(BOOT_ID, 'utf8').catch(() => '');
  return /^[0-9a-f]{8}/.exec(id)?.[0] ?? UNKNOWN_BOOT;
}

/**
 * Calls `use` with a short /proc path to the Unix socket beside a claim file, since socket paths have at most 107 bytes.
 * Outside Linux, a claim has no socket.
 */
async function withSocket<T>(
  directory: string,
  claim: string,
  use: (path: string) => Promise<T>,
): Promise<T | undefined> {
  if (process.platform !== 'linux') return undefined;
  const parent = await open(directory);
  return await use(`/proc/self/fd/${parent.fd}/${claim}${SOCKET_SUFFIX}`).finally(() =>
    parent.close(),
  );
}

function isGone(error: unknown): boolean {
  return GONE.includes(codeOf(error));
}

function now(): { readonly running: number; readonly wall: number } {
  return { running: performance.now(), wall: Date.now() };
}
