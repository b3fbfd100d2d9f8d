import { mkdirSync, mkdtempSync, realpathSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { Program } from './program.ts';

const CHECKOUT = fileURLToPath(new URL('../../..', import.meta.url));

/** A temporary directory in which this checkout is installed as `quorate`, and no SQLite driver. */
export class DropInProject {
  readonly root = realpathSync(mkdtempSync(join(tmpdir(), 'quorate-drop-in-')));
  #programs = 0;

  link(): this {
    mkdirSync(join(this.root, 'node_modules'), { recursive: true });
    symlinkSync(CHECKOUT, join(this.root, 'node_modules/quorate'), 'junction');
    return this;
  }

  /** Runs an ES module under `quorate/register`, by default not as a standby. `node` is the command that starts Node. */
  start(code: string, env: NodeJS.ProcessEnv, node = [process.execPath]): Program {
    const file = join(this.root, `program-${++this.#programs}.mjs`);
    writeFileSync(file, code);
    return new Program([...node, '--import', 'quorate/register', file], {
      cwd: this.root,
      env: { QUORATE_STANDBY: '0', ...env },
    });
  }
}

/** Leaves only warnings and errors. Whether a program outlasts its turn to start depends on the machine's speed. */
export function quiet<T extends { readonly stderr: string }>(finished: T): T {
  return {
    ...finished,
    stderr: finished.stderr.replace(
      /^quorate (info: |warn: this instance's turn to start has run out).*\n/gm,
      '',
    ),
  };
}
