import type { Load } from '../load/order.ts';
import { loadOnAll } from '../load/worker-process.ts';
import { OWN_BUILD } from '../servers/build.ts';
import { POSTGRES } from '../servers/postgres-cluster.ts';
import type { Contestant } from './contest.ts';
import { concurrently } from './postgres-rows.ts';
import type { Row } from './row.ts';
import type { Stage } from './stage.ts';
import {
  type Deployment,
  instancesWithClients,
  NATIVE,
  purposeOf,
  type StandardAccess,
  type StandardSystem,
  standardSystems,
  verify,
} from './standard-systems.ts';

interface StandardLoad
  extends Omit<Load, 'work' | 'seconds' | 'firstClient'>,
    Deployment,
    StandardAccess {}

/** One Delivery has seventy statements, so a short run of TPC-C would spend much of its time waiting for the last one. */
const RUN_LENGTH = { northwind: 1, tpcc: 2 } as const;

/** Returns a contestant's share of the warm-up. Quorate has the most code to compile, in three processes. */
function warmUpShare({ kind }: StandardSystem, { work, concurrent, remote }: StandardLoad): number {
  if (kind !== 'quorate') return kind === 'postgres' ? 0.5 : 0.15;
  // TPC-C's default mode also gains from the warm-up of `concurrent`. Through `connect()`, only the leader runs SQL.
  return (work === 'tpcc' && !concurrent ? 0.5 : 1) * (remote ? 0.5 : 1);
}

/** Returns a contestant after a warm-up, unless an earlier row has run the same code. */
async function warmContestant(
  stage: Stage,
  system: StandardSystem,
  load: StandardLoad,
): Promise<Contestant> {
  const { kind, directories } = system;
  const name = load.concurrent ? concurrently(system.name) : system.name;
  const clients = kind === 'native' ? 1 : load.clients;
  const run: Contestant['run'] = async (seconds) =>
    await loadOnAll(await instancesWithClients(system, load), { ...load, clients, seconds });
  const way = kind === 'quorate' ? `remote: ${load.remote}, on replicas: ${load.onReplicas}` : '';
  const seconds = stage.warmUpSeconds * warmUpShare(system, load);
  await stage.once(`warm-up of ${name} for ${purposeOf(load)}, ${way}`, () => run(seconds));
  return {
    name,
    directories,
    get pids(): readonly number[] {
      return system.pids();
    },
    run: (length) => run(length * RUN_LENGTH[load.work]),
  };
}

/** Native SQLite always has one client and no network, so only a workload's first row measures it. */
function standardRow(id: string, title: string, load: StandardLoad, { isFirst = false } = {}): Row {
  const { work } = load;
  const systemsOn = async (stage: Stage): Promise<StandardSystem[]> =>
    (await standardSystems(stage, load)).filter(({ kind }) => isFirst || kind !== 'native');
  return {
    id: `${work}-${id}`,
    title,
    who: [OWN_BUILD.name, POSTGRES, ...(isFirst ? [NATIVE] : [])],
    contestants: async (stage) => {
      const warm = async (system: StandardSystem): Promise<Contestant[]> => {
        const plain = await warmContestant(stage, system, load);
        if (work !== 'tpcc' || system.kind !== 'quorate') return [plain];
        return [plain, await warmContestant(stage, system, { ...load, concurrent: true })];
      };
      return (await stage.inTurn(await systemsOn(stage), warm)).flat();
    },
    verify: async (stage) => await verify(await systemsOn(stage), work, load),
    purposes: [purposeOf(load)],
  };
}

const SHOP = { work: 'northwind', clients: 24 } as const;
const LEASED_SHOP = { ...SHOP, consistency: 'lease' } as const;
const SECURED_SHOP = { ...SHOP, secured: true } as const;
const TERMINALS = { work: 'tpcc', clients: 12 } as const;

/** The workloads that others designed, on simulated hosts. */
export const STANDARD_ROWS: readonly Row[] = [
  standardRow('24', 'Northwind, 24 clients', SHOP, { isFirst: true }),
  standardRow('24-lease', 'Northwind with `lease`', LEASED_SHOP),
  standardRow('24-writes', 'Northwind with `lease`, beside ten writes a second', {
    ...LEASED_SHOP,
    writesPerSecond: 10,
  }),
  standardRow('remote', 'Northwind through `connect()`', { ...SHOP, remote: true }),
  standardRow('1', 'Northwind, one client', { ...SHOP, clients: 1 }),
  standardRow('1-lease', 'Northwind, one client with `lease`', { ...LEASED_SHOP, clients: 1 }),
  // Last on its clusters, since the replicas keep running.
  standardRow('replicas', 'Northwind on replicas', { ...SHOP, onReplicas: true }),
  standardRow('secured', 'Northwind with TLS and encryption', SECURED_SHOP),
  standardRow('secured-remote', 'Northwind with TLS and encryption, through `connect()`', {
    ...SECURED_SHOP,
    remote: true,
  }),
  standardRow('12', 'TPC-C mix, 12 clients', TERMINALS, { isFirst: true }),
  standardRow('remote', 'TPC-C mix through `connect()`', { ...TERMINALS, remote: true }),
];
