import { execFileSync } from 'node:child_process';
import { mkdtempSync, openSync, readSync, realpathSync, writeSync } from 'node:fs';
import { constants, tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { PROGRAM, Program } from './program.ts';

const CONTROL_BYTES = 64;
/** Offsets in the control file of `faults.c`. */
const AT = { hits: 0, error: 4, delayMs: 8, call: 12 };

/** Returns a new directory that holds the compiled library. Needs Linux and gcc. */
export function prepareFaults(): string {
  const root = realpathSync(mkdtempSync(join(tmpdir(), 'quorate-faults-')));
  const source = fileURLToPath(new URL('faults.c', import.meta.url));
  execFileSync('gcc', ['-shared', '-fPIC', '-o', join(root, 'faults.so'), source, '-ldl']);
  return root;
}

/** A host whose system calls the test can make fail or wait, one kind at a time. */
export class FaultyHost {
  /** File calls are affected below this directory. */
  readonly directory: string;
  /** The variables that put a process on this host. */
  readonly env: NodeJS.ProcessEnv;
  readonly #control: number;

  constructor(root: string) {
    this.directory = mkdtempSync(join(root, 'host-'));
    const control = `${this.directory}.control`;
    this.#control = openSync(control, 'w+');
    this.heal();
    this.env = {
      LD_PRELOAD: join(root, 'faults.so'),
      FAULTS_CONTROL: control,
      FAULTS_DIRECTORY: `${this.directory}/`,
      // With io_uring, file calls would not pass through the library.
      UV_USE_IO_URING: '0',
    };
  }

  /** `error` is a name such as EMFILE, or 'slow' for a call that succeeds after `delayMs`. */
  strike(call: string, error: string, delayMs = 0): void {
    const control = Buffer.alloc(CONTROL_BYTES);
    control.writeInt32LE(error === 'slow' ? 0 : Reflect.get(constants.errno, error), AT.error);
    control.writeInt32LE(delayMs, AT.delayMs);
    control.write(call, AT.call);
    writeSync(this.#control, control, 0, CONTROL_BYTES, 0);
  }

  heal(): void {
    this.strike('', 'slow');
  }

  /** How many calls the present fault has met. */
  get hits(): number {
    const control = Buffer.alloc(CONTROL_BYTES);
    readSync(this.#control, control, 0, CONTROL_BYTES, 0);
    return control.readInt32LE(AT.hits);
  }

  startNode(
    name: string,
    flags: readonly string[],
    runtime: readonly string[] = [process.execPath],
  ): Program {
    const command = [...runtime, PROGRAM, 'start', '--dir', join(this.directory, name)];
    return new Program([...command, ...flags], { env: this.env });
  }
}
