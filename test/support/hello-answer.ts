import { LIMITS, type NodeId } from '../../src/common/base/index.ts';
import { type ExtensionResponse, RELEASE } from '../../src/common/wire/index.ts';

type HelloAnswer = Extract<ExtensionResponse, { readonly type: 'hello' }>;

/** Returns the answer to Hello of a node of this release, for servers that tests imitate. */
export function helloAnswer(
  nodeId: NodeId,
  address: string,
  changes: Partial<HelloAnswer> = {},
): HelloAnswer {
  return {
    type: 'hello',
    version: 1,
    nodeId,
    address,
    requestsInFlight: 16,
    batchesAhead: 2,
    messageBytes: Number.MAX_SAFE_INTEGER,
    features: 0,
    idleMs: LIMITS.transactionIdleMs,
    release: RELEASE,
    ...changes,
  };
}
