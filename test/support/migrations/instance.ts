import type { World } from '../../../proof/sim/world/world.ts';
import { type Client, createClient } from '../../../src/client/index.ts';
import { openSchema } from '../../../src/migrations/index.ts';

/** The client of one instance of an application. Like a node, it has the same id in all its databases. */
export function instance(world: World, id: string, kind: 'node' | 'client' = 'client'): Client {
  const { scheduler } = world;
  const random = world.stream(`copy-${id}`);
  return createClient({
    network: world.network.at(`app-${id}`),
    clock: scheduler,
    random,
    servers: world.fleet.addresses,
    openSchema: (database, options) =>
      openSchema(database, options, { id, kind }, { clock: scheduler, random }),
  });
}
