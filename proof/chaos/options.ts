import { parseArgs } from 'node:util';
import { drawSettings, type Settings } from '../../test/support/launch/settings.js';
import { LIES, type Lie } from '../sim/index.ts';
import { chooseFaults, FAULT_GROUPS, FAULT_NAMES } from './faults/faults.ts';
import { ROUNDS, type Round, roundName } from './signals/signal-run.ts';

export const HELP = `usage: npm run chaos -- [options]

Real node processes, each link through a proxy, faults of all kinds under load, and proof that clients were told the truth.
  --minutes M       length of the run under faults (default 5); or --seconds S
  --seed N          of the settings and the schedule of faults (default: drawn, and printed); odd seeds have
                    production's settings, such as encryption, TLS and tokens
  --nodes N         3 to 7 (default 3)
  --faults LIST     of ${FAULT_NAMES.join(', ')} (default: all; with C nodes all but disk and outgrow);
                    none: no faults, and every client must be answered all the time
  --clients KIND    usual (default); bad: beside the usual clients others that hold connections, never end or read
                    what they began, and write values of many megabytes; or pipelined: each node is embedded in an
                    application, which runs bursts of pipelined transactions beside the usual clients
  --threads MODE    threads, or inline: everything of a node on one thread (default: by the seed)
  --c-nodes K       so many of the nodes are of C dqlite; needs Debian's libdqlite-dev and gcc
  --disk-megabytes  size of the small disk of each node (default 96 plus 40 a minute, with C nodes or bad clients at least 512),
                    which also decides how large the database is; needs root, else no disk is filled
  --directed [CASE] the directed cases instead, or one of them
  --signals LIST    instead, compare status, /serving and /readyz of three nodes with what is so, under silent faults;
                    all, or the rounds whose names contain one of these words, such as disk,narrow-leader/busy; needs gcc
  --lie LIE         clients of the workloads are lied to, and the run must fail: of
                    ${LIES.join(', ')}
  --keep            keep data and logs also after success`;

/** The checked options of a run. */
export interface ChaosOptions {
  readonly help: boolean;
  readonly milliseconds: number;
  readonly seed: number;
  readonly nodes: number;
  readonly cNodes: number;
  readonly faults: ReadonlySet<string>;
  /** Whether badly behaved clients run beside the usual ones. */
  readonly badClients: boolean;
  readonly pipelinedClients: boolean;
  readonly settings: Settings;
  readonly diskMegabytes: number;
  /** undefined: a random run. '' or a name: directed cases. */
  readonly directed: string | undefined;
  /** The rounds that check the health signals; undefined: another kind of run. */
  readonly signals: readonly Round[] | undefined;
  /** A wrong answer for clients, to show that the checkers notice it. */
  readonly lie: Lie | undefined;
  readonly keep: boolean;
}

/** Throws Error for wrong use. `drawnSeed`: the seed if none is given. */
export function parseOptions(args: readonly string[], drawnSeed: number): ChaosOptions {
  const { values, positionals } = parseArgs({
    args: [...args],
    allowPositionals: true,
    options: {
      help: { type: 'boolean', short: 'h' },
      minutes: { type: 'string' },
      seconds: { type: 'string' },
      seed: { type: 'string' },
      nodes: { type: 'string' },
      faults: { type: 'string' },
      clients: { type: 'string' },
      threads: { type: 'string' },
      'c-nodes': { type: 'string' },
      'disk-megabytes': { type: 'string' },
      directed: { type: 'boolean' },
      signals: { type: 'string' },
      lie: { type: 'string' },
      keep: { type: 'boolean' },
    },
  });
  const [directedCase, ...rest] = positionals;
  if (rest.length > 0 || (directedCase !== undefined && values.directed !== true)) {
    throw new Error(`unexpected "${rest[0] ?? directedCase}"`);
  }
  const seconds = count('--seconds', values.seconds, 1, 86_400);
  const minutes = count('--minutes', values.minutes, 1, 1_440);
  const nodes = count('--nodes', values.nodes, 3, 7) ?? 3;
  const { threads } = values;
  if (threads !== undefined && threads !== 'threads' && threads !== 'inline')
    throw new Error('--threads is threads or inline');
  const clients = values.clients ?? 'usual';
  if (!['usual', 'bad', 'pipelined'].includes(clients))
    throw new Error('--clients is usual, bad or pipelined');
  const cNodes = count('--c-nodes', values['c-nodes'], 0, nodes - 1) ?? 0;
  if (cNodes > 0 && clients === 'bad') {
    throw new Error('--clients bad needs --c-nodes 0: C nodes never end a statement without end');
  }
  if (cNodes > 0 && clients === 'pipelined')
    throw new Error('--clients pipelined needs --c-nodes 0');
  // After a full disk, a node of C dqlite answers SQLITE_NOMEM until it is restarted.
  const all = Object.values(FAULT_GROUPS)
    .flatMap((group) => Object.keys(group))
    .filter((fault) => cNodes === 0 || (fault !== 'disk' && fault !== 'outgrow'));
  const milliseconds = seconds === undefined ? (minutes ?? 5) * 60_000 : seconds * 1_000;
  const baseMegabytes =
    cNodes === 0 && clients !== 'bad' ? SMALL_DISK_MEGABYTES : ROOMY_DISK_MEGABYTES;
  const seed = count('--seed', values.seed, 0, 2 ** 32 - 1) ?? drawnSeed;
  // These runs judge how long calls wait. Without threads, a slow statement or disk holds up the whole node, and with
  // the smallest memory it has only one reader.
  const judgesWaiting = clients === 'bad' || values.signals !== undefined;
  const settings: Settings = {
    ...drawSettings(seed),
    ...(judgesWaiting ? { threads: true, smallestMemory: false } : {}),
    ...(threads === undefined ? {} : { threads: threads === 'threads' }),
    ...(cNodes > 0 ? WITH_C_NODES : {}),
  };
  return {
    help: values.help === true,
    milliseconds,
    seed,
    nodes,
    cNodes,
    faults: values.faults === undefined ? new Set(all) : chooseFaults(values.faults),
    badClients: clients === 'bad',
    pipelinedClients: clients === 'pipelined',
    settings,
    diskMegabytes:
      count('--disk-megabytes', values['disk-megabytes'], 48, 4_096) ??
      Math.max(
        baseMegabytes,
        SMALL_DISK_MEGABYTES + Math.ceil((MEGABYTES_PER_MINUTE * milliseconds) / 60_000),
      ),
    directed: values.directed === true ? (directedCase ?? '') : undefined,
    signals: values.signals?.split(',').flatMap(chooseRounds),
    lie: chooseLie(values.lie),
    keep: values.keep === true,
  };
}

/** What a cluster with nodes of C dqlite cannot have. */
const WITH_C_NODES = { tls: false, tokens: false, changeCapture: false, logFormat: 1 } as const;

/**
 * A disk of this size is full now and then. The larger one, for C nodes and large values, is full only if something is
 * wrong.
 */
const SMALL_DISK_MEGABYTES = 96;
const ROOMY_DISK_MEGABYTES = 512;
/** The load adds about 7 MB a minute, which the checkers need until the end. */
const MEGABYTES_PER_MINUTE = 40;

function chooseRounds(word: string): readonly Round[] {
  const rounds = ROUNDS.filter((round) => word === 'all' || roundName(round).includes(word));
  if (rounds.length > 0) return rounds;
  throw new Error(`there is no round "${word}"; there are ${ROUNDS.map(roundName).join(', ')}`);
}

function chooseLie(text: string | undefined): Lie | undefined {
  const lie = LIES.find((candidate) => candidate === text);
  if (text !== undefined && lie === undefined) {
    throw new Error(`there is no lie "${text}"; there are ${LIES.join(', ')}`);
  }
  return lie;
}

function count(name: string, text: string | undefined, from: number, to: number) {
  if (text === undefined) return undefined;
  const value = Number(text);
  if (!Number.isInteger(value) || value < from || value > to) {
    throw new Error(`${name} must be a whole number from ${from} to ${to}`);
  }
  return value;
}
