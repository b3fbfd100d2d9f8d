import process from 'node:process';
import { parseArgs } from 'node:util';
import type { Probe, Scale } from './probes/probe.ts';
import { ALL_PROBES } from './probes/probes.ts';
import { PUBLICATIONS, type Publication, RATE_ROWS } from './publish.ts';
import { givenOf, PEERS, peersOf } from './servers/peer-name.ts';
import { CALL_ROWS, HOSTS_ROWS, ORM_ROWS } from './table/postgres-rows.ts';
import type { Row } from './table/row.ts';
import { ALL_ROWS } from './table/rows.ts';
import type { StageOptions } from './table/stage.ts';
import { STANDARD_ROWS } from './table/standard-rows.ts';

const IDS = [...ALL_ROWS, ...ALL_PROBES].map(({ id }) => id);
const CALLS = CALL_ROWS.map(({ id }) => id);

/** Rows that finish within seconds. */
const QUICK =
  `call-select insert-1 insert-8 insert-64 insert-64-follower insert-64-protocol select-1 select-8 select-64
  select-local select-linearizable select-lease batch-1000 statements-1000 reading-8 control-plane flat-connections failover
  handover`.split(/\s+/);

/** Names for several rows. */
const SETS = new Map<string, readonly string[]>([
  ['standard', STANDARD_ROWS.map(({ id }) => id)],
  ['calls', CALLS],
  ['rates', RATE_ROWS],
  ['hosts', HOSTS_ROWS.map(({ id }) => id)],
  ['orms', ORM_ROWS.map(({ id }) => id)],
  [
    'concurrent',
    'transfer-16 transfer-64 transfer-remote wait-16 generated-id-16 hot-16'
      .split(' ')
      .map((id) => `hosts-${id}`),
  ],
  [
    'peers',
    `insert-1 insert-8 insert-64 batch-1000 select-8-lease select-64-lease select-local
    select-linearizable-1 select-linearizable-8 select-linearizable-64 select-local-1 select-local-8 select-local-64
    failover first-second memory restart-100`.split(/\s+/),
  ],
]);

/** What the options are unless they are given. */
const DEFAULTS = {
  full: { rows: IDS, compare: PEERS.join(','), rounds: 5, seconds: 3, warmUp: 20 },
  quick: { rows: QUICK, compare: PEERS.join(','), rounds: 1, seconds: 0.4, warmUp: 1 },
  publish: {
    rows: [],
    compare: 'postgresql,c-dqlite',
    rounds: 9,
    seconds: 0.4,
    warmUp: 16,
  },
} as const;

const USAGE = `usage: npm run bench -- table [options]

Measures a cluster of three nodes as processes on this machine beside its peers, in turn, and prints tables of medians: rates, then
what is no rate, then how each contestant was set up.
  --rows ID,ID      only these rows; standard: Northwind and TPC-C; rates: those of the manual's table of throughput;
                    calls: the single awaited calls; hosts: those with a delay between the hosts
                    and a slow disk; concurrent: those of them that show the mode of that name; orms: an order
                    through four ORMs, on the same hosts; peers: those that compare with all peers. Of:
                    ${inLines(IDS)}
  --compare P,P     peers that may take part (default ${PEERS.join(',')}; none for none)
  --with NAME=PATH  who takes part too; may be given several times:
                    release=REV   a commit or tag of this repository, which is built first
                    quorate=DIR   another build of Quorate: a checkout after "npm run build", or an installed package
                    c-dqlite=DIR  the directory of another libdqlite.so than Debian's
                    hiqlite=FILE  what "cargo build --release" makes of bench/peers/hiqlite
                    rqlite=FILE   the program rqlited
  --rounds N        runs of each in turn (default 5)
  --seconds S       length of a run, after a warm-up of half of it (default 3)
  --warm-up S       load on each cluster of Quorate before its first row, half with 64 clients and half with one (default 20)
  --reverse         warm up the builds in reverse order. The first one can lose up to a fifth, so compare builds in both
  --megabytes N     size of the largest database (default 1000)
  --query S         length of the long query (default 10)
  --limit S         ends the bench, with what it has, when a row takes longer (default 3600)
  --quick           does it all work? 1 round of 0.4 s, too short for figures, of the rows
                    ${inLines(QUICK)}
  --publish PART    standard, orms, hosts, loopback or silent: measures these rows of the manual beside their peers, in short rounds,
                    and writes the figures into README.md, docs/reference/performance.md and bench/results
  --dir DIRECTORY   where data is put; on a real disk (default bench/data)
  --out DIRECTORY   where table.md, table.json, table.svg and latencies.svg are put (default bench/results/latest)

Peers: PostgreSQL (Debian's postgresql), C dqlite (gcc, libdqlite-dev and libsqlite3-dev of Debian),
better-sqlite3 and libsql (from npm, unreplicated). Rows that
end in -go need Go 1.27 and golang-github-canonical-go-dqlite-dev. What cannot be had or fails is left out, and every row that misses
it says so and why. Only --publish fails for that reason, and then leaves the manual as it is.

Single operations, such as a checksum or a statement in SQLite alone: npm run bench -- micro --help
`;

export interface BenchOptions extends StageOptions {
  readonly rows: readonly Row[];
  readonly probes: readonly Probe[];
  /** True for runs so short that their figures mean nothing. */
  readonly quick: boolean;
  /** The part of the manual into which the figures are written, if any. */
  readonly publication: Publication | undefined;
  readonly rounds: number;
  readonly scale: Scale;
  readonly limitSeconds: number;
  readonly output: string;
}

/** Reads the command line; undefined = help was requested and printed. Throws for unknown options. */
export function benchOptions(): BenchOptions | undefined {
  const text = { type: 'string' } as const;
  const { values } = parseArgs({
    options: {
      rows: text,
      rounds: text,
      seconds: text,
      'warm-up': text,
      reverse: { type: 'boolean', default: false },
      with: { type: 'string', multiple: true, default: [] },
      megabytes: text,
      query: text,
      limit: text,
      quick: { type: 'boolean', default: false },
      publish: text,
      compare: text,
      dir: { type: 'string', default: 'bench/data' },
      out: { type: 'string' },
      help: { type: 'boolean', short: 'h', default: false },
    },
  });
  if (values.help) {
    process.stdout.write(USAGE);
    return undefined;
  }
  const { quick, publish } = values;
  const publication = PUBLICATIONS.get(publish ?? '');
  if (publish !== undefined && publication === undefined) {
    throw new Error(`--publish takes ${[...PUBLICATIONS.keys()].join(' or ')}`);
  }
  if (publish && (quick || values.rows !== undefined)) {
    throw new Error('--publish measures its own rows; leave out --quick and --rows');
  }
  const defaults = {
    ...DEFAULTS[publish ? 'publish' : quick ? 'quick' : 'full'],
    ...publication?.defaults,
  };
  const wanted =
    values.rows?.split(',').flatMap((id) => SETS.get(id) ?? [id]) ??
    publication?.ids ??
    defaults.rows;
  const unknown = wanted.find((id) => !IDS.includes(id));
  if (unknown !== undefined) throw new Error(`no row is called ${unknown}; see --help`);
  const chosen = (row: { readonly id: string }): boolean => wanted.includes(row.id);
  return {
    rows: ALL_ROWS.filter(chosen),
    probes: ALL_PROBES.filter(chosen),
    given: givenOf(values.with),
    peers: peersOf(values.compare === 'none' ? '' : (values.compare ?? defaults.compare)),
    quick,
    publication,
    rounds: positive(values.rounds, defaults.rounds, '--rounds'),
    scale: {
      seconds: positive(values.seconds, defaults.seconds, '--seconds'),
      megabytes: positive(values.megabytes, quick ? 20 : 1_000, '--megabytes'),
      querySeconds: positive(values.query, quick ? 1 : 10, '--query'),
    },
    // Short runs measure code that is still being compiled in any case.
    warmUpSeconds: positive(values['warm-up'], defaults.warmUp, '--warm-up') / 2,
    isReversed: values.reverse,
    limitSeconds: positive(values.limit, 3_600, '--limit'),
    directory: values.dir,
    output: values.out ?? publication?.output ?? 'bench/results/latest',
  };
}

function positive(text: string | undefined, otherwise: number, name: string): number {
  const value = text === undefined ? otherwise : Number(text);
  if (value > 0 && Number.isFinite(value)) return value;
  throw new Error(`${name} takes a number above 0`);
}

function inLines(ids: readonly string[]): string {
  const lines: string[] = [];
  for (let i = 0; i < ids.length; i += 6) lines.push(ids.slice(i, i + 6).join(', '));
  return lines.join(',\n                    ');
}
