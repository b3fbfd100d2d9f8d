import { existsSync, mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { CACHE } from '../support/launch/cache.ts';
import { runCommand } from '../support/processes/processes.ts';

const GO_LIBRARIES = '/usr/share/gocode';
/** Go compiles its standard library too, which takes minutes on a slow and busy machine. */
const BUILD_MS = 600_000;
/** No optimisation and no debug information for the libraries. */
const QUICK_BUILD = [
  '-ldflags=-s -w',
  ...['github.com', 'golang.org', 'gopkg.in'].map(
    (host) => `-gcflags=${host}/...=-N -l -dwarf=false`,
  ),
];

/** Programs of the C and Go world, built from Debian's packages. */
export interface Peers {
  readonly cNode: string;
  readonly goDriver: string;
  /** A node of go-dqlite's application layer, with TLS. */
  readonly goApp: string;
  readonly shell: string;
}

const source = (name: string): string => fileURLToPath(new URL(name, import.meta.url));

/** Builds a plain C node, or says why it cannot. */
export async function buildCNode(program: string): Promise<string | undefined> {
  const command = ['gcc', '-o', program, source('c-node/main.c'), '-ldqlite'];
  const { code, output } = await runCommand(command);
  return code === 0 ? undefined : `no C node: ${output.trim()}`;
}

/**
 * Builds the peers, or says why it cannot: without Go 1.27, and Debian's libdqlite-dev, go-dqlite,
 * golang-github-canonical-go-dqlite-dev and gcc, there is nothing to test against.
 */
export async function buildPeers(): Promise<Peers | string> {
  const directory = mkdtempSync(join(tmpdir(), 'quorate-peers-'));
  const cNode = join(directory, 'c-node');
  const missing = await buildCNode(cNode);
  if (missing !== undefined) return missing;
  if (!existsSync(GO_LIBRARIES)) return 'no go-dqlite sources';
  const env = {
    GO111MODULE: 'off',
    GOPATH: GO_LIBRARIES,
    GOFLAGS: '',
    GOCACHE: join(CACHE, 'go'),
    // Debian's libdqlite asks for it.
    CGO_LDFLAGS_ALLOW: '-Wl,-z,now',
  };
  // The go command takes a directory outside of GOPATH only by a relative path.
  const programs = ['go-driver', 'go-app'].map((name) => `./${relative('.', source(name))}`);
  const build = ['go', 'build', ...QUICK_BUILD, '-o', directory, ...programs];
  const built = await runCommand(build, { env, limitMs: BUILD_MS });
  if (built.code !== 0) return `no Go programs: ${built.output.trim()}`;
  const [goDriver, goApp] = [join(directory, 'go-driver'), join(directory, 'go-app')];
  const shell = '/usr/bin/dqlite';
  if (!existsSync(shell)) return 'no dqlite shell (package go-dqlite)';
  return { cNode, goDriver, goApp, shell };
}

/** True where a skipped interoperability test is a failure. */
export const interoperabilityRequired = process.env.QUORATE_INTEROP === 'required';
