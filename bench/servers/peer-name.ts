import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { type Build, buildIn, buildOf } from './build.ts';

/** Names of peers for `--compare`. */
export const PEERS = [
  'postgresql',
  'c-dqlite',
  'hiqlite',
  'rqlite',
  'better-sqlite3',
  'libsql',
] as const;
export type PeerName = (typeof PEERS)[number];

/** Reads a list from the command line. Throws for an unknown name. */
export function peersOf(list: string): Set<PeerName> {
  const wanted = list.split(',').filter((name) => name !== '');
  return new Set(
    wanted.map((name) => {
      const peer = PEERS.find((known) => known === name);
      if (peer === undefined) throw new Error(`no peer is called ${name}: ${PEERS.join(', ')}`);
      return peer;
    }),
  );
}

/** Paths from `--with`: programs of peers that neither npm nor Debian has, and other builds of Quorate. */
export interface Given {
  readonly builds: readonly Build[];
  readonly programs: ReadonlyMap<PeerName, string>;
}

const PROGRAMS: readonly PeerName[] = ['c-dqlite', 'hiqlite', 'rqlite'];

/** Reads texts of the form `NAME=PATH`. Throws for other texts. */
export function givenOf(texts: readonly string[]): Given {
  const builds: Build[] = [];
  const programs = new Map<PeerName, string>();
  for (const text of texts) {
    const [name, path] = text.split(/=(.*)/s);
    if (name === 'release' && path) {
      builds.push(buildOf(path));
      continue;
    }
    const peer = PROGRAMS.find((known) => known === name);
    if (path === undefined || path === '' || (name !== 'quorate' && peer === undefined)) {
      throw new Error(
        `--with takes NAME=PATH of release, quorate, ${PROGRAMS.join(', ')}; not ${text}`,
      );
    }
    if (peer === undefined) builds.push(buildIn(path));
    else if (existsSync(path)) programs.set(peer, resolve(path));
    else throw new Error(`--with ${text}: there is nothing at ${path}`);
  }
  return { builds, programs };
}
