import { execFileSync } from 'node:child_process';
import { Program } from '../processes/program.ts';

/** The kernel kills a program that is started with this prefix if the test's process dies without cleaning up. */
const DIES_WITH_TEST = ['setpriv', '--pdeathsig', 'KILL'];

/**
 * A network namespace, with a mount namespace in which it can have its own `/etc/hosts`. It has no name and leaves no
 * file on the machine: it exists only while a process runs in it, so `Program.killAll` removes it.
 */
export class Namespace {
  /** Does nothing but keep the namespace alive. */
  readonly #keeper: Program;

  private constructor(keeper: Program) {
    this.#keeper = keeper;
  }

  static async create(): Promise<Namespace> {
    const unshare = ['unshare', '--net', '--mount', '--propagation', 'private'];
    const wait = ['sh', '-c', 'echo created && exec sleep infinity'];
    const keeper = new Program([...DIES_WITH_TEST, ...unshare, ...wait]);
    // Until then, the process may still be in the machine's own namespace.
    await keeper.says('created');
    return new Namespace(keeper);
  }

  /** The process by which `ip` and `nsenter` find the namespace. */
  get pid(): number {
    // Another process of the machine may have that pid by now.
    if (this.#keeper.hasEnded) throw new Error('the namespace has been removed');
    return this.#keeper.pid;
  }

  /** Runs a tool such as `ip` to its end, and returns its output. Throws if it fails. */
  run(command: readonly string[], input = ''): string {
    const [program, ...args] = this.#inside(command);
    return execFileSync(program, args, { input, encoding: 'utf8', stdio: 'pipe' });
  }

  /** Runs these commands of `ip`. */
  ip(...commands: readonly string[]): void {
    this.run(['ip', '-batch', '-'], commands.join('\n'));
  }

  /** Starts a program in the directory `cwd`. Signals reach it directly, because each wrapper replaces itself. */
  start(command: readonly string[], cwd: string, env: NodeJS.ProcessEnv = {}): Program {
    const inside = this.#inside(['env', '--chdir', cwd, ...command]);
    return new Program([...DIES_WITH_TEST, ...inside], { env });
  }

  #inside(command: readonly string[]): string[] {
    return ['nsenter', '--target', String(this.pid), '--net', '--mount', ...command];
  }
}
