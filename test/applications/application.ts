import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { copyPackage } from '../support/launch/copy-package.js';
import { INSTALLING } from '../support/processes/packages.ts';
import { runCommand } from '../support/processes/processes.ts';

const CHECKOUT = fileURLToPath(new URL('../..', import.meta.url));
/** Installations take gigabytes, so they stay outside the checkout, and are kept for the next run. */
const INSTALLED = process.env.QUORATE_APPLICATIONS ?? join(tmpdir(), 'quorate-applications');
const page = (file: string): string =>
  readFileSync(join(CHECKOUT, 'docs/integrations', file), 'utf8');

/** The command that starts Node for an application. */
export const NODE = [
  process.execPath,
  '--require',
  fileURLToPath(new URL('loopback-only.cjs', import.meta.url)),
];

/** The requests with which a test uses an application, through the instance at `url`. */
export interface Api {
  create(url: string, name: string): Promise<Response>;
  /** Returns the names of everything that was created. */
  list(url: string): Promise<string[]>;
}

/** What all instances of an application have in common. */
export interface Shared {
  readonly servers: readonly string[];
  readonly directory: string;
}

export interface Application {
  /** Its name in the table of docs/integrations/orms.md, which has the version and links to the recipe. */
  readonly name: string;
  readonly package: string;
  /** What else to install, with versions. */
  readonly otherPackages?: readonly string[];
  /** The file in which the manual says to save the recipe; undefined if it needs none. */
  readonly recipeFile?: string;
  /** Further files of the project, by path. */
  readonly files: Readonly<Record<string, string>>;
  /** The arguments of `node` that must run once before the first start. */
  readonly bootstrap?: readonly string[];
  /** The arguments of `node` that start an instance. */
  readonly start: readonly string[];
  /** Must switch off all calls to the application's makers. */
  environment(port: number, shared: Shared): NodeJS.ProcessEnv;
  /** Answers with success once the instance serves. */
  readonly readyPath: string;
  /** Does what an operator does after the first start. */
  setUp(url: string): Promise<Api>;
}

/**
 * Installs the version that the manual lists, with this checkout's build and the manual's recipe, which connects with the
 * options `access`. Returns its directory.
 */
export async function install(application: Application, access: object): Promise<string> {
  const { name, package: packageName, otherPackages = [], recipeFile, files } = application;
  const row = new RegExp(`^\\| \\[${name}\\]\\((.*?)\\) \\|.*\\| (\\S+) \\|$`, 'm').exec(
    page('orms.md'),
  );
  if (row === null) throw new Error(`docs/integrations/orms.md does not list ${name}`);
  const [, link, version] = row;
  const [file] = link.split('#');
  const section = page(file)
    .split(/^## /m)
    .find((text) => text.startsWith(`${name}\n`));
  const recipe = /^```js\n(.*?)^```/ms.exec(section ?? '')?.[1];
  if (recipeFile !== undefined && recipe === undefined) throw new Error(`${link} has no recipe`);
  const directory = join(INSTALLED, name.toLowerCase());
  const manifest = join(directory, 'node_modules', packageName, 'package.json');
  if (!existsSync(manifest) || JSON.parse(readFileSync(manifest, 'utf8')).version !== version) {
    const npm = ['npm', 'install', '--no-audit', '--no-fund', '--ignore-scripts', '--save-exact'];
    const command = [...npm, '--prefix', directory, `${packageName}@${version}`, ...otherPackages];
    const { code, output } = await runCommand(command, { ...INSTALLING, limitMs: 1_800_000 });
    if (code !== 0) throw new Error(`${name} could not be installed:\n${output}`);
  }
  const quorate = join(directory, 'node_modules/quorate');
  rmSync(quorate, { recursive: true, force: true });
  copyPackage(quorate);
  const all = { ...files };
  if (recipeFile !== undefined && recipe !== undefined)
    all[recipeFile] = recipe.replace("servers: ['127.0.0.1:9001']", `...${JSON.stringify(access)}`);
  for (const [path, text] of Object.entries(all)) {
    mkdirSync(dirname(join(directory, path)), { recursive: true });
    writeFileSync(join(directory, path), text);
  }
  return directory;
}

export function post(url: string, body: object, headers: object = {}): Promise<Response> {
  const sent = { 'content-type': 'application/json', ...headers };
  return fetch(url, { method: 'POST', headers: sent, body: JSON.stringify(body) });
}

/** Returns the JSON of a response. Throws unless it reports success. */
export async function jsonOf<T>(request: Promise<Response>): Promise<T> {
  const response = await request;
  if (!response.ok) throw new Error(`${response.url}: ${response.status} ${await response.text()}`);
  return (await response.json()) as T;
}
