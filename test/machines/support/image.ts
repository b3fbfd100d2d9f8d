// Builds the Dockerfile without a daemon or a registry, on a Debian root that stands in for node:26-slim.
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { INSTALLING } from '../../support/processes/packages.ts';
import { CHECKOUT } from './manual.ts';

/** Keeps the root file systems and the latest image between runs. */
export const CACHE = join(tmpdir(), 'quorate-labs');
const BUILD_ROOTS = fileURLToPath(new URL('build-roots.sh', import.meta.url));
const BASE = 'docker.io/library/node:26-slim';
const SOURCES = ['Dockerfile', 'package.json', 'package-lock.json', 'bin', 'scripts/build', 'src'];

export interface Image {
  /** For `docker load`. */
  readonly archive: string;
  /** The image's files. */
  readonly root: string;
}

export function run(program: string, ...args: readonly string[]): string {
  const env = { ...process.env, ...INSTALLING.env };
  return execFileSync(program, args, {
    cwd: CHECKOUT,
    env,
    encoding: 'utf8',
    stdio: 'pipe',
    maxBuffer: 2 ** 26,
  }).trim();
}

export function rootFileSystem(kind: 'image' | 'guest'): string {
  mkdirSync(CACHE, { recursive: true });
  run(BUILD_ROOTS, kind, CACHE);
  return join(CACHE, kind);
}

/** Builds the image, unless that was done for the same sources. */
export function builtImage(): Image {
  const directory = join(CACHE, 'built', digestOfSources());
  if (!existsSync(directory)) {
    const unfinished = join(CACHE, 'built', 'unfinished');
    rmSync(join(CACHE, 'built'), { recursive: true, force: true });
    mkdirSync(unfinished, { recursive: true });
    build(unfinished);
    renameSync(unfinished, directory);
  }
  return { archive: join(directory, 'image.tar'), root: join(directory, 'root') };
}

function digestOfSources(): string {
  const hash = createHash('sha256');
  const files = run('git', 'ls-files', '--cached', '--others', '--exclude-standard', ...SOURCES);
  for (const file of files.split('\n'))
    hash.update(file).update(readFileSync(join(CHECKOUT, file)));
  return hash.digest('hex').slice(0, 16);
}

function build(directory: string): void {
  const storage = join(directory, 'storage');
  const buildah = (...args: string[]): string =>
    run(
      'buildah',
      '--root',
      storage,
      '--runroot',
      `${storage}/run`,
      '--storage-driver',
      'vfs',
      ...args,
    );
  const base = buildah('from', 'scratch');
  buildah('add', '--quiet', base, rootFileSystem('image'), '/');
  const path = 'PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';
  const authorities = 'NODE_EXTRA_CA_CERTS=/etc/ssl/certs/ca-certificates.crt';
  buildah('config', '--env', path, '--env', authorities, base);
  buildah('commit', '--quiet', '--rm', base, BASE);
  buildah(
    'build',
    '--isolation',
    'chroot',
    '--format',
    'docker',
    '--pull-never',
    '--tag',
    'quorate',
    CHECKOUT,
  );
  buildah('push', '--quiet', 'quorate', `docker-archive:${directory}/image.tar:quorate:latest`);
  renameSync(buildah('mount', buildah('from', '--pull-never', 'quorate')), join(directory, 'root'));
  rmSync(storage, { recursive: true, force: true });
}
