import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { build } from 'rolldown';
import { expect, onTestFinished } from 'vitest';
import { samples } from '../../../../scripts/check/package/documented-samples.js';
import { copyPackage } from '../../../support/launch/copy-package.js';
import { installPackages, PRISMA_OFFLINE } from '../../../support/processes/packages.ts';
import { freePort } from '../../../support/processes/processes.ts';
import { Program } from '../../../support/processes/program.ts';

const CHECKOUT = fileURLToPath(new URL('../../../..', import.meta.url));

/** A reader's directory with samples of the manual as they are printed. It is removed when the test ends. */
export class Project {
  readonly directory = fs.mkdtempSync(join(tmpdir(), 'quorate-recipe-'));

  static async with(...names: readonly string[]): Promise<Project> {
    const project = new Project();
    onTestFinished(async () => {
      await Program.killAll();
      fs.rmSync(project.directory, { recursive: true, force: true });
    });
    const chosen = samples().filter(({ name }) => names.includes(name));
    await project.#install(chosen.flatMap(({ packages }) => packages));
    project.write('package.json', '{"type":"module"}');
    for (const { files, command } of chosen) {
      for (const [path, text] of Object.entries(files)) project.write(path, text);
      if (command === undefined) continue;
      expect(await project.run(command, PRISMA_OFFLINE).finish()).toMatchObject({ code: 0 });
    }
    return project;
  }

  /** Copies Quorate, so that it finds the project's ORM. Links the packages of the checkout, and installs all others. */
  async #install(packages: readonly string[]): Promise<void> {
    const linked = ['aws4fetch', 'drizzle-orm', 'knex', 'kysely', 'ws'];
    const others = packages.filter((each) => !linked.includes(each.split('@')[0]));
    if (others.length > 0) {
      const installed = await installPackages(this.directory, ['--ignore-scripts', ...others]);
      expect(installed).toMatchObject({ code: 0 });
    }
    const modules = join(this.directory, 'node_modules');
    fs.mkdirSync(modules, { recursive: true });
    copyPackage(join(modules, 'quorate'), { folders: ['bin', 'dist/app'] });
    // An installed package may have brought one of them along.
    for (const name of linked.filter((each) => !fs.existsSync(join(modules, each))))
      fs.symlinkSync(join(CHECKOUT, 'node_modules', name), join(modules, name));
  }

  read(path: string): string {
    return fs.readFileSync(join(this.directory, path), 'utf8');
  }

  write(path: string, text: string): void {
    fs.mkdirSync(dirname(join(this.directory, path)), { recursive: true });
    fs.writeFileSync(join(this.directory, path), text);
  }

  /** Starts a program of an installed package. */
  run([name, ...args]: readonly string[], env: NodeJS.ProcessEnv = {}): Program {
    const program = join(this.directory, 'node_modules/.bin', name);
    return new Program([process.execPath, program, ...args], { cwd: this.directory, env });
  }

  /** Compiles `service.mjs` together with the project's TypeScript, as a deployment would. */
  async buildService(): Promise<void> {
    const input = join(this.directory, 'service.mjs');
    fs.copyFileSync(new URL('service.mjs', import.meta.url), input);
    const output = { file: join(this.directory, 'service.js') };
    await build({ input, output, platform: 'node', external: /^[^./]/ });
  }

  /** Starts the built service, which prints "takes requests" when it does. */
  serve(orm: string, variables: Variables, peers = variables.QUORATE_ADDRESS): Program {
    const env = { ...variables, QUORATE_PEERS: peers };
    return new Program([process.execPath, 'service.js', orm], { cwd: this.directory, env });
  }
}

export type Variables = Readonly<
  Record<'QUORATE_DIR' | 'QUORATE_ADDRESS' | 'QUORATE_HTTP' | 'PORT', string>
>;

/** Returns the environment variables of one more instance. */
export async function freeVariables(): Promise<Variables> {
  const port = await freePort();
  return {
    QUORATE_DIR: `data/${port}`,
    QUORATE_ADDRESS: `127.0.0.1:${await freePort()}`,
    QUORATE_HTTP: `127.0.0.1:${await freePort()}`,
    PORT: `${port}`,
  };
}
