import type { Client } from '../../../../src/client/index.ts';
import type { Network, SeededRandom } from '../../../../src/common/base/index.ts';
import type { Profile } from '../../profile/profile.ts';
import type { SimulatedNetwork } from '../../twins/network.ts';
import type { Scheduler } from '../../twins/scheduler.ts';
import type { Fleet } from '../fleet.ts';

/** What replicas need of the `World`. */
export interface ReplicaWorld {
  /** The members. */
  readonly fleet: Fleet;
  readonly admin: Client;
  readonly scheduler: Scheduler;
  readonly network: SimulatedNetwork;
  readonly profile: Profile;
  clientNetwork(host: string): Network;
  stream(purpose: string): SeededRandom;
  sleep(durationMs: number): Promise<void>;
  say(text: string): void;
  fail(error: unknown): void;
}
