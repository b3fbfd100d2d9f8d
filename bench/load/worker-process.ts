import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { type Figures, together } from './figures.ts';
import type { Access, Answer, Evidence, Load, Order, Progress, Usage } from './order.ts';
import type { StandardWork } from './standard/workloads.ts';

export interface ProcessOptions {
  /** Further environment variables. */
  readonly env?: Readonly<Record<string, string>>;
  /** Starts the process in a session of its own. */
  readonly detached?: boolean;
}

/** A process of the bench that carries out orders. */
export class WorkerProcess {
  readonly #child: ChildProcess;
  readonly #name: string;
  readonly #failed: Promise<never>;

  private constructor(name: string, child: ChildProcess) {
    this.#name = name;
    this.#child = child;
    this.#failed = once(child, 'exit').then(([code, signal]) => {
      throw new Error(`${name} ended: ${signal ?? code}`);
    });
    this.#failed.catch(() => undefined);
  }

  /** Starts `program`, a file of this directory, and waits until it accepts orders. */
  static async start(program: string, ...args: readonly string[]): Promise<WorkerProcess> {
    return await WorkerProcess.startWith({}, program, ...args);
  }

  /** The same, with options. */
  static async startWith(
    options: ProcessOptions,
    program: string,
    ...args: readonly string[]
  ): Promise<WorkerProcess> {
    const env = { ...process.env, ...options.env };
    const file = fileURLToPath(new URL(program, import.meta.url));
    const child = fork(file, args, {
      ...options,
      env,
      // V8 would shrink the heap of a process that is idle while others warm up, and its next requests would be slow.
      execArgv: [...process.execArgv, '--no-memory-reducer'],
      stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
    });
    const worker = new WorkerProcess(program, child);
    await worker.#next();
    return worker;
  }

  get pid(): number {
    return this.#child.pid ?? 0;
  }

  async #next(): Promise<Answer> {
    const answered = once(this.#child, 'message').then(([answer]): Answer => answer);
    const answer = await Promise.race([answered, this.#failed]);
    if (answer.answer === 'failed') throw new Error(`${this.#name}: ${answer.message}`);
    return answer;
  }

  /** Sends one order and waits for the answer. Throws the reason if the process has ended. */
  async ask(order: Order): Promise<Answer> {
    this.#child.send(order);
    return await this.#next();
  }

  async load(load: Load): Promise<Figures> {
    const answer = await this.ask({ order: 'load', ...load });
    if (answer.answer !== 'figures') throw new Error('a load answers with figures');
    return answer.figures;
  }

  async query(sql: string): Promise<readonly object[]> {
    const answer = await this.ask({ order: 'query', sql });
    if (answer.answer !== 'rows') throw new Error('a query answers with rows');
    return answer.rows;
  }

  async evidence(work: StandardWork, access: Access): Promise<Evidence> {
    const answer = await this.ask({ order: 'evidence', work, access });
    if (answer.answer !== 'evidence') throw new Error('no evidence');
    return answer;
  }

  async progress(): Promise<Progress> {
    const answer = await this.ask({ order: 'progress' });
    if (answer.answer !== 'progress') throw new Error('no progress');
    return answer;
  }

  async usage(): Promise<Usage> {
    const answer = await this.ask({ order: 'usage' });
    if (answer.answer !== 'usage') throw new Error('no usage');
    return answer.usage;
  }

  async leads(): Promise<boolean> {
    const answer = await this.ask({ order: 'leads' });
    return answer.answer === 'leads' && answer.leads;
  }

  async version(): Promise<string> {
    const answer = await this.ask({ order: 'version' });
    return answer.answer === 'version' ? answer.version : '';
  }

  /** Sends SIGKILL and waits for the end. */
  async kill(): Promise<void> {
    if (this.#child.exitCode !== null || this.#child.signalCode !== null) return;
    const ended = once(this.#child, 'exit');
    this.#child.kill('SIGKILL');
    await ended;
  }
}

/** Like `Promise.all`, but fails only when all have ended, so that no late answer is taken for that of the next order. */
export async function allEnded<T>(orders: readonly Promise<T>[]): Promise<T[]> {
  await Promise.allSettled(orders);
  return await Promise.all(orders);
}

/** Runs a load in several processes at once, with the clients spread evenly over them. A single client is in the first. */
export async function loadOnAll(workers: readonly WorkerProcess[], load: Load): Promise<Figures> {
  const used = workers.slice(0, load.clients);
  const first = (index: number): number => Math.ceil((index * load.clients) / used.length);
  const parts = used.map((worker, i) =>
    worker.load({ ...load, firstClient: first(i), clients: first(i + 1) - first(i) }),
  );
  return together(await allEnded(parts));
}
