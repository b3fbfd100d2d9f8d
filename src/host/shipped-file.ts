import { existsSync, readFileSync } from 'node:fs';
import nodeModule from 'node:module';
import process from 'node:process';
import { Worker, type WorkerOptions, workerData } from 'node:worker_threads';
import { must, QuorateError } from '../common/base/index.ts';
import { CODE_RANGE_MB, requireSpaceForThread, threadOptions } from '../common/platform/index.ts';

type ThreadFile = 'consensus-thread.js' | 'sql-thread.js' | 'check-thread.js' | 'query-thread.js';

/**
 * Files of this package that a node loads at run time, as paths relative to its bundles. Bundlers and deployment tools
 * leave them behind, so the package also has each of them embedded in a module, which those tools take along.
 */
export type ShippedFile =
  ThreadFile | 'reader-thread.cjs' | 'sqlite3.wasm' | `../dashboard/page/${string}`;

/** A bundle that applications load, or that shares its code with those. It has no embedded copy. */
type Bundle = `quorate-${string}.cjs`;

/** Returns the location of a file beside this module; undefined if this code runs without the package around it. */
function installed(name: ShippedFile | Bundle): URL | undefined {
  // Despite its declared type, this is undefined inside a bundle.
  const own: string | undefined = import.meta.url;
  if (own === undefined) return undefined;
  // Tests run this module unbundled, and take the files from the build.
  const unbundled = /\/(?:src|dist)\/host\/shipped-file\.[jt]s$/;
  const file = new URL(name, own.replace(unbundled, '/dist/app/'));
  return existsSync(file) ? file : undefined;
}

/** Returns the location of a bundle. Throws QuorateError SQLITE_MISSING. */
export function requireInstalled(name: Bundle): URL {
  const file = installed(name);
  if (file !== undefined) return file;
  throw new QuorateError(
    'SQLITE_MISSING',
    `${name} is missing; if the application is bundled, mark the package quorate as external, and otherwise reinstall it`,
  );
}

/** Shipped files that were concatenated, compressed with Brotli and encoded as base64. */
interface Archive {
  readonly places: Readonly<Partial<Record<ShippedFile, readonly [start: number, end: number]>>>;
  readonly data: string;
}

type EmbeddedFiles = readonly Archive[];

/** Defined by scripts/build/bundle.js, in the code that applications load. */
declare const loadEmbeddedFiles: (() => EmbeddedFiles) | undefined;

/** The application's thread loads the embedded files. A node's own thread gets them from the one that started it. */
function embeddedFiles(): EmbeddedFiles | undefined {
  return typeof loadEmbeddedFiles === 'function' ? loadEmbeddedFiles() : workerData?.embeddedFiles;
}

function embedded(name: ShippedFile): Buffer {
  const archive = embeddedFiles()?.find(({ places }) => name in places);
  if (archive === undefined) {
    throw new QuorateError(
      'SQLITE_MISSING',
      `${name} is missing; reinstall the package, or run "npm run build" in a checkout`,
    );
  }
  // Loaded only here, since most nodes never need it.
  const zlib: typeof import('node:zlib') = nodeModule.createRequire(process.execPath)('node:zlib');
  const contents = zlib.brotliDecompressSync(Buffer.from(archive.data, 'base64'));
  // A copy, so that the other files can be freed.
  return Buffer.from(contents.subarray(...must(archive.places[name])));
}

/** Returns the content of a file of the package. Throws QuorateError SQLITE_MISSING. */
export function shippedFile(name: ShippedFile): Buffer {
  const file = installed(name);
  return file === undefined ? embedded(name) : readFileSync(file);
}

/**
 * Caps a worker's V8 young generation far below the default, which frees unused buffers sooner at the same
 * throughput. Its minimum size is not set, since that needs a V8 flag that makes each thread recompile Node's code.
 */
const resourceLimits = { maxYoungGenerationSizeMb: 6, codeRangeSizeMb: CODE_RANGE_MB };

/** Starts a shipped file, or code that was read earlier, on a thread of its own. */
export function startThread(
  from: ThreadFile | { readonly code: string },
  options: WorkerOptions,
): Worker {
  requireSpaceForThread();
  const all = { resourceLimits, ...threadOptions(), ...options };
  if (typeof from !== 'string') return new Worker(from.code, { ...all, eval: true });
  // With Yarn's Plug'n'Play, only a preloaded module can read the package's files, and our threads preload nothing.
  const file = process.versions.pnp === undefined ? installed(from) : undefined;
  if (file !== undefined) return new Worker(file, all);
  const data = { ...options.workerData, embeddedFiles: embeddedFiles() };
  return new Worker(embedded(from).toString(), { ...all, workerData: data, eval: true });
}
