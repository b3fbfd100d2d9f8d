import { existsSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { basename, join } from 'node:path';
import process from 'node:process';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { Worker, type WorkerOptions } from 'node:worker_threads';
import { QuorateError } from '../common/base/index.ts';
import { VERSION } from './version.ts';

/** Files of this package that a node loads at run time, as paths relative to this module. */
export type ShippedFile =
  | 'consensus-thread.js'
  | 'sql-thread.js'
  | 'reader-thread.cjs'
  | 'check-thread.js'
  | 'sqlite3.wasm'
  | `../dashboard/page/${string}`;

/**
 * Returns the path of a file that the package ships beside this module. Each path is a literal expression, because
 * Nitro, Next.js and Vercel scan the code for those to decide which files to deploy. `new URL('…', import.meta.url)` is
 * avoided, since bundlers rewrite it.
 */
function besideThis(name: ShippedFile): string {
  switch (name) {
    case 'consensus-thread.js':
      return join(fileURLToPath(import.meta.url), '../consensus-thread.js');
    case 'sql-thread.js':
      return join(fileURLToPath(import.meta.url), '../sql-thread.js');
    case 'reader-thread.cjs':
      return join(fileURLToPath(import.meta.url), '../reader-thread.cjs');
    case 'check-thread.js':
      return join(fileURLToPath(import.meta.url), '../check-thread.js');
    case 'sqlite3.wasm':
      return join(fileURLToPath(import.meta.url), '../sqlite3.wasm');
    default:
      return join(fileURLToPath(import.meta.url), '../../dashboard/page', basename(name));
  }
}

/**
 * Finds a file that ships with the package. Normally the file is beside this module. If a bundler has moved this
 * module, the installed package is resolved from the bundle's location, and then from the working directory. Throws
 * QuorateError BUNDLED if neither has the file in this version.
 */
export function shippedFile(name: ShippedFile): URL {
  // This can be undefined, despite its declared type, if a bundler has converted this module to CommonJS.
  const own: string | undefined = import.meta.url;
  const beside = own === undefined ? undefined : pathToFileURL(besideThis(name));
  if (beside !== undefined && existsSync(beside)) return beside;
  const places = [own, pathToFileURL(join(process.cwd(), 'index.js')).href];
  const packages = places.map(installedPackage);
  const found = packages.flatMap((each) =>
    each?.version === VERSION ? new URL(`dist/app/${name}`, each.root) : [],
  );
  const whole = found.find((file) => existsSync(file));
  if (whole !== undefined) return whole;
  const other = packages.find((each) => each !== undefined && each.version !== VERSION);
  const reason =
    other === undefined
      ? `${name} is not where Quorate's code runs${beside === undefined ? '' : ` (${fileURLToPath(new URL('.', beside))})`}`
      : `Quorate ${VERSION} was bundled, and ${fileURLToPath(other.root)} is ${other.version}`;
  throw new QuorateError(
    'BUNDLED',
    `${reason}. A bundler took it into another file: keep the package "quorate" external (esbuild: --external:quorate; Next.js: serverExternalPackages: ` +
      "['quorate']; Vite: ssr.external: ['quorate']; webpack: externals) and installed where the program runs",
  );
}

interface InstalledPackage {
  /** URL of the package's folder, with a slash at the end. */
  readonly root: URL;
  readonly version: unknown;
}

/** Returns the package that Node finds from a file with this URL. */
function installedPackage(place: string | undefined): InstalledPackage | undefined {
  if (place === undefined) return undefined;
  try {
    const require = createRequire(place);
    const manifest = require.resolve('quorate/package.json');
    const { version }: { version?: unknown } = require(manifest);
    return { root: new URL('.', pathToFileURL(manifest)), version };
  } catch {
    return undefined;
  }
}

/**
 * Caps a worker's V8 young generation at an eighth of Node 20's default, which frees unused buffers sooner at the same
 * throughput. Its minimum size is not set, since that needs a V8 flag that makes each thread recompile Node's code.
 */
const resourceLimits = { maxYoungGenerationSizeMb: 6 };

/**
 * Reads a worker thread's source now, for starting it later. By then an upgrade may have replaced the package, and a
 * thread with the new code would not understand the shared memory of the threads that are already running.
 */
export function readThreadCode(name: 'reader-thread.cjs'): string {
  return readFileSync(shippedFile(name), 'utf8');
}

/** Starts a shipped file, or the result of `readThreadCode`, on a thread of its own. */
export function startThread(
  from: 'consensus-thread.js' | 'sql-thread.js' | 'check-thread.js' | { readonly code: string },
  options: WorkerOptions,
): Worker {
  // A worker inherits its process's options. Drop them if they include `--input-type` (as in `node --input-type=module
  // -e`), because Node refuses that option for a worker that runs a file.
  const isInline = process.execArgv.some((option) => option.startsWith('--input-type'));
  const execArgv = isInline ? { execArgv: [] } : {};
  const all = { resourceLimits, ...options, ...execArgv };
  return typeof from === 'string'
    ? new Worker(shippedFile(from), all)
    : new Worker(from.code, { ...all, eval: true });
}
