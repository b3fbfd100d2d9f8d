import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { request } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { expect } from 'vitest';
import type { SchemaPolicy } from '../../../../src/client/index.ts';
import { freePort } from '../../../support/processes/processes.ts';
import { Program } from '../../../support/processes/program.ts';

const COPY = fileURLToPath(new URL('copy.mjs', import.meta.url));
/** These limits only end a request that hangs. */
const STATEMENT_MS = 30_000;
const REQUEST_MS = 60_000;
const PRE_STOP_MS = 200;
const READY_MS = 200_000;
/** What waiting does not help against. */
const FINAL = /failed|was changed after it was applied|is incompatible with this build/;
/** A migration that has failed is tried again within this time. */
const STAYS_MS = 5_000;
const REQUESTS_EVERY_MS = 50;
/** So many bad answers in a row take a copy out of the load balancer, as usual: on a busy machine one may be late. */
const MISSES_MAX = 3;
/** Rows share their names, so that these are not unique. */
const NAMES = 50;
/** Rows that are there before a service counts as started. */
const ROWS = 100;

/** What a build brings: the files of its migrations by name, and the statements that it runs. */
export interface Release {
  readonly version: string;
  readonly files: Readonly<Record<string, string>>;
  /** Inserts a row with ?1 as its id and ?2 as its name. */
  readonly add: string;
  /** Finds `name` of the row ?1. */
  readonly find: string;
  /** Set if the instances are clients of these nodes, and embed none. */
  readonly servers?: readonly string[] | undefined;
  readonly policy?: SchemaPolicy | undefined;
}

/** One process of the service, and how the load balancer sees it. */
class Copy {
  readonly #root: string;
  readonly #dir: string;
  readonly #places: readonly string[];
  readonly #join: readonly string[];
  #program: Program | undefined;
  serves = false;
  said = '';
  #isEnding = false;
  #misses = 0;
  #lastRequest: Promise<unknown> | undefined;

  private constructor(root: string, places: readonly string[], others: readonly string[]) {
    this.#root = root;
    this.#dir = mkdtempSync(join(root, 'data-'));
    this.#places = places;
    this.#join = others;
  }

  static async create(root: string, others: readonly string[]): Promise<Copy> {
    const ports = [await freePort(), await freePort(), await freePort()];
    const places = ports.map((port) => `127.0.0.1:${port}`);
    return new Copy(root, places, others);
  }

  get address(): string {
    return this.#places[0] ?? '';
  }

  start({ version, files, ...code }: Release): void {
    const folder = mkdtempSync(join(this.#root, 'release-'));
    mkdirSync(join(folder, 'migrations'));
    writeFileSync(join(folder, 'code.json'), JSON.stringify({ ...code, timeoutMs: STATEMENT_MS }));
    for (const [file, text] of Object.entries(files)) {
      writeFileSync(join(folder, 'migrations', `${file}.sql`), text);
    }
    const [address = '', http = '', service = ''] = this.#places;
    const port = service.split(':')[1] ?? '';
    const args = [folder, version, this.#dir, address, http, port, ...this.#join];
    this.#program = new Program([process.execPath, COPY, ...args]);
  }

  async stop(signal?: NodeJS.Signals): Promise<void> {
    this.#isEnding = true;
    this.serves = false;
    // Requests that are on their way arrive first, as with a `preStop` pause of Kubernetes.
    await Promise.allSettled([pause(PRE_STOP_MS), this.#lastRequest]);
    await this.#program?.stop(signal);
    this.#isEnding = false;
  }

  /** The look of the load balancer. */
  async look(): Promise<void> {
    this.said = await this.ask('/serving');
    this.#misses = this.said.startsWith('200') ? 0 : this.#misses + 1;
    const isUp = this.#misses === 0 || (this.serves && this.#misses < MISSES_MAX);
    this.serves = isUp && !this.#isEnding;
  }

  /** What an endpoint of the HTTP port says. */
  async ask(path: string): Promise<string> {
    try {
      const { status, text } = await send('GET', `http://${this.#places[1]}${path}`);
      return `${status} ${text}`;
    } catch {
      return 'no answer';
    }
  }

  /** Waits until the copy is ready; returns '' then, or why it is not and stays so. */
  async hindrance(probe = '/readyz'): Promise<string> {
    const deadline = performance.now() + READY_MS;
    for (;;) {
      const answer = await this.ask(probe);
      if (answer.startsWith('200')) return '';
      if (FINAL.test(answer) || performance.now() > deadline) {
        await pause(STAYS_MS);
        return await this.ask(probe);
      }
      await pause(100);
    }
  }

  async request(method: string, path: string): Promise<string> {
    const signal = AbortSignal.timeout(REQUEST_MS);
    const sent = send(method, `http://${this.#places[2]}/${path}`, signal);
    this.#lastRequest = sent;
    const { status, text } = await sent;
    if (status === 200) return text;
    throw new Error(text);
  }
}

/** How a roll-out ended. */
export interface Rollout {
  readonly replaced: number;
  /** Why it stopped; '' when it did not. */
  readonly why: string;
}

/** Three copies of a service, a load balancer that goes by `/serving`, and users, who add rows and look at those that were acknowledged. */
export class Service {
  readonly copies: Copy[] = [];
  /** Requests that were answered with an error, or with other data than were written. */
  readonly failures: string[] = [];
  /** What the copies said when fewer served than ever before. */
  dips: string[] = [];
  /** The health check by which the platform decides that it may go on with a rollout. */
  probe = '/readyz';
  requests = 0;
  fewest = Number.POSITIVE_INFINITY;
  readonly #root = mkdtempSync(join(tmpdir(), 'quorate-rollout-'));
  /** Rows whose INSERT was acknowledged. */
  readonly #stored: number[] = [];
  #isOver = false;
  #running: Promise<unknown> = Promise.resolve();

  static async start(release: Release): Promise<Service> {
    const service = new Service();
    for (let i = 0; i < 3; i++) {
      const others = service.copies.map(({ address }) => address);
      const copy = await Copy.create(service.#root, others);
      service.copies.push(copy);
      copy.start(release);
      expect(await copy.hindrance()).toBe('');
    }
    const balanced = service.#balance();
    await service.serve();
    service.#running = Promise.all([balanced, service.#load()]);
    await expect.poll(() => service.#stored.length, { timeout: 60_000 }).toBeGreaterThan(ROWS);
    service.fewest = 3;
    service.dips = [];
    return service;
  }

  get serving(): number {
    return this.copies.filter(({ serves }) => serves).length;
  }

  /** Waits until all copies serve. */
  async serve(): Promise<void> {
    await expect.poll(() => this.serving, { timeout: 60_000 }).toBe(3);
  }

  /** Replaces one copy after another as soon as the probe of the one before says yes, `count` at most. */
  async rollOut(release: Release, count = 3): Promise<Rollout> {
    for (const [i, old] of this.copies.slice(0, count).entries()) {
      // A node needs its directory, and so restarts in place. A client starts beside the one that it replaces.
      const copy = release.servers === undefined ? old : await Copy.create(this.#root, []);
      if (copy === old) await old.stop();
      copy.start(release);
      const why = await copy.hindrance(this.probe);
      if (copy !== old && why !== '') await copy.stop();
      if (why !== '') return { replaced: copy === old ? i + 1 : i, why };
      if (copy !== old) {
        this.copies[i] = copy;
        await old.stop();
      }
      // What an orchestrator waits for besides: the load balancer has seen the copy.
      const isSeen = (): boolean => copy.serves || copy.said.includes('older code would break');
      await expect.poll(isSeen, { timeout: 20_000 }).toBe(true);
    }
    return { replaced: count, why: '' };
  }

  /** Ends the load, and looks whether each acknowledged row is there. */
  async end(): Promise<void> {
    this.#isOver = true;
    await this.#running;
    for (const id of this.#stored) await this.#find(this.#next(), id);
    console.log(
      `${this.requests} requests, ${this.#stored.length} rows, ${this.failures.length} failures, at least ${this.fewest} copies served`,
    );
    await Program.killAll();
    rmSync(this.#root, { recursive: true, force: true });
  }

  async #balance(): Promise<void> {
    while (!this.#isOver) {
      for (const copy of this.copies) await copy.look();
      if (this.serving < this.fewest) {
        this.fewest = this.serving;
        this.dips.push(this.copies.map(({ said }) => said.trim()).join(' | '));
      }
      await pause(50);
    }
  }

  async #load(): Promise<void> {
    for (let id = 1; !this.#isOver; id++) {
      try {
        await this.#next().request('POST', `${id}/${nameOf(id)}`);
        this.#stored.push(id);
        const other = this.#stored[Math.floor(Math.random() * this.#stored.length)];
        await this.#find(this.#next(), other);
      } catch (error) {
        this.failures.push(String(error));
      }
      await pause(REQUESTS_EVERY_MS);
    }
  }

  /** The copies that serve take turns. */
  #next(): Copy {
    const up = this.copies.filter(({ serves }) => serves);
    const copy = up[this.requests++ % up.length];
    if (copy === undefined) throw new Error('no copy serves');
    return copy;
  }

  async #find(copy: Copy, id = 0): Promise<void> {
    const found = await copy.request('GET', `${id}`);
    if (found !== nameOf(id)) this.failures.push(`row ${id} has the name ${found}`);
  }
}

/** Used instead of `fetch`, which takes several times as much of the processor for these thousands of requests. */
function send(
  method: string,
  url: string,
  signal?: AbortSignal,
): Promise<{ status: number | undefined; text: string }> {
  return new Promise((resolve, reject) => {
    const sent = request(url, { method, signal }, (response) => {
      let text = '';
      response.setEncoding('utf8').on('data', (chunk) => {
        text += chunk;
      });
      response.on('end', () => resolve({ status: response.statusCode, text })).on('error', reject);
    });
    sent.on('error', reject).end();
  });
}

function nameOf(id: number): string {
  return `user-${id % NAMES}`;
}

function pause(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}
