import {
  AddressClaims,
  bootstrapWithPeers,
  checkedOptions,
  isFresh,
  isPeer,
  joinCluster,
  type NodeOptions,
  othersToJoin,
  planStart,
  RoleManager,
  RollCall,
  recordPlan,
} from '../../../src/app/index.ts';
import { EarlyClients } from '../../../src/core/server/index.ts';
import type { SimulatedProcess } from './process.ts';

/** The options that say how a node finds its cluster. */
export type StartSettings = Pick<NodeOptions, 'peers' | 'join' | 'start' | 'id' | 'roles'>;

/** Makes each start of a machine decide from its settings and its disk what to do, with the steps of `startNodeServer`. */
export function configureStart(machine: SimulatedProcess, settings: StartSettings): void {
  const { address } = machine;
  const options = checkedOptions({ ...settings, dir: 'data', address, insecure: true });
  const others = othersToJoin(options);
  machine.hasPeers = options.peers !== undefined && others.length > 0;
  machine.beforeStart = async (platform, facts) => {
    const { disk, network, clock } = platform;
    const claims = new AddressClaims(platform, options);
    const early = new EarlyClients(clock);
    const listener = await network.listen(address, (connection) =>
      early.accept(connection, (bytes) => {
        claims.overheard(bytes);
        connection.end();
      }),
    );
    const plan = await planStart(disk, options, facts, () => machine.id);
    await claims.check(plan, facts);
    await claims.record();
    const servers = options.join ?? [];
    await recordPlan(disk, plan, facts, servers);
    await listener.close();
    machine.onStarted = (started) => {
      claims.watch(started.node);
      const joins = plan.mode === 'join';
      const bootstraps = started.node.hold !== undefined || (joins && isPeer(options));
      const bootstrap = bootstraps ? bootstrapWithPeers(started, servers, undefined) : undefined;
      new RoleManager(started, options.roles, isFresh(plan, facts), others).start();
      new RollCall(started).start();
      if (joins) joinCluster(started, network, plan.identity, servers, bootstrap);
    };
    return plan.mode === 'join' ? 'wait' : plan.mode;
  };
}
