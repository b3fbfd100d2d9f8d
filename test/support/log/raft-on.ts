import { SeededRandom } from '../../../src/common/base/index.ts';
import type { Recovered } from '../../../src/core/log/index.ts';
import { Raft } from '../../../src/core/raft/index.ts';

/** Returns the consensus core of the first node, started with what was recovered. */
export function raftOn(recovered: Recovered): Raft {
  return new Raft({
    id: 1n,
    address: '10.0.0.1:9001',
    ...recovered,
    electionTimeoutMs: 1000,
    heartbeatMs: 100,
    leaseMs: 500,
    tailBytes: 1 << 20,
    random: new SeededRandom(1),
    now: 0,
  });
}
