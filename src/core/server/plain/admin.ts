import { SQLITE } from '../../../common/base/index.ts';
import type { ClientResponse, DecodedRequest } from '../../../common/wire/index.ts';
import { PROTOCOL_FAILURE } from '../../../common/wire/index.ts';
import type { Caller } from '../../node/index.ts';
import type { SessionContext, SessionOutput } from '../session-context.ts';
import { adminFailure, BAD_SERVER_ID, failure, NOT_LEADER } from './failure.ts';

/** The heartbeat timeout that C dqlite announces; nothing depends on it. */
const HEARTBEAT_TIMEOUT_MS = 15_000;

const EMPTY: ClientResponse = { type: 'empty' };

const LOGGED = {
  add: 'added a member',
  assign: 'assigned a role',
  remove: 'removed a member',
  transfer: 'transferred leadership',
} as const;

interface Change {
  readonly type: keyof typeof LOGGED;
  readonly id: bigint;
  readonly address?: string;
  readonly role?: string;
}

/**
 * Answers requests about the node and the cluster (client-protocol.md §8). Returns a promise, which never rejects, for
 * those that need a round of consensus.
 */
export function nodeAnswer(
  context: SessionContext,
  request: DecodedRequest,
  { isLegacy: legacy, caller }: SessionOutput,
): ClientResponse | Promise<ClientResponse> {
  const { services } = context;
  switch (request.type) {
    case 'leader': {
      // In dqlite's legacy protocol, non-voters report the leader too, not only voters (client-protocol.md §8.1).
      const leader = services.leaderHint() ?? (legacy ? services.status().leader : undefined);
      return { type: 'server', id: leader?.id ?? 0n, address: leader?.address ?? '', legacy };
    }
    case 'client':
      return { type: 'welcome', heartbeatMs: HEARTBEAT_TIMEOUT_MS };
    case 'cluster':
      if (request.format > 1n)
        return failure(PROTOCOL_FAILURE.PARSE, 'unrecognized cluster format');
      return {
        type: 'servers',
        format: request.format === 0n ? 0 : 1,
        servers: services.status().members,
      };
    case 'describe':
      if (request.format !== 0n) return failure(SQLITE.PROTOCOL, 'bad format version');
      return { type: 'metadata', failureDomain: services.failureDomain, weight: services.weight };
    case 'weight':
      services.weight = request.weight;
      return EMPTY;
    case 'add':
      return change(context, caller, request, () => services.add(request.id, request.address));
    case 'assign':
      return change(context, caller, request, () => services.assign(request.id, request.role));
    case 'remove':
      return change(context, caller, request, () => services.remove(request.id));
    case 'transfer':
      return change(context, caller, request, () => services.transfer(request.id));
    default:
      return failure(PROTOCOL_FAILURE.PARSE, 'unrecognized request type');
  }
}

async function change(
  { services, logger }: SessionContext,
  caller: Caller,
  { type, id, address, role }: Change,
  make: () => Promise<void>,
): Promise<ClientResponse> {
  if (!services.isLeader()) return NOT_LEADER;
  // Reject id 0, which crashes C dqlite. Only Transfer allows it, as "any voter" (client-protocol.md §8.10, 8.11).
  if (id === 0n && type !== 'transfer') return BAD_SERVER_ID;
  const done = (): ClientResponse => {
    logger('info', LOGGED[type], { id: id || undefined, address, role, caller: caller.name });
    return EMPTY;
  };
  return make().then(done, adminFailure);
}
