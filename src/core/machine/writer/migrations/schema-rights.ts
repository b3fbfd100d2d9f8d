import { QuorateError } from '../../../../common/base/index.ts';
import type { SchemaRequest } from '../../../../common/migration-rules/index.ts';
import {
  ALL_RIGHTS,
  coversDatabase,
  REQUIRED_RIGHTS,
  type Rights,
  whyForbidden,
} from '../../../../common/rights/index.ts';
import type { WriterJob } from '../writer-session.ts';
import type { SchemaParticipants } from './schema-participants.ts';

/** The requests after which the leader tracks their sender. */
const CONTACTS: ReadonlySet<SchemaRequest['op']> = new Set([
  'register',
  'heartbeat',
  'migrate',
  'change',
  'batch',
]);

/** Returns the rights of the caller of a schema request. One without a caller comes from the node itself. */
export function rightsOf({ submit }: WriterJob): Rights {
  return submit.rights ?? ALL_RIGHTS;
}

/**
 * Throws FORBIDDEN unless the caller may send this request. What it names must not reach into other databases. Throws
 * TOO_MANY_CONNECTIONS if it comes from one instance too many.
 */
export function requireSchemaRights(
  rights: Rights,
  request: SchemaRequest,
  database: string,
  participants: SchemaParticipants,
): void {
  if (rights.holder === 'administrator') return;
  const pretends = request.op === 'register' && request.pretend;
  const why =
    whyForbidden(rights, pretends ? 'read' : REQUIRED_RIGHTS.schema[request.op], database) ??
    whyOutOfReach(rights, request, participants);
  if (why !== undefined) throw new QuorateError('FORBIDDEN', why, { outcome: 'rolled-back' });
  if (!pretends && CONTACTS.has(request.op)) participants.admit(senderOf(request), rights);
}

function whyOutOfReach(
  rights: Rights,
  request: SchemaRequest,
  participants: SchemaParticipants,
): string | undefined {
  const pattern = request.op === 'register' ? request.databases : undefined;
  if (pattern !== undefined && !coversDatabase(rights, pattern))
    return `the token does not give access to all databases that match ${pattern}, so it cannot declare their template`;
  const isNode = 'participant' in request && request.participant.kind === 'node';
  if (isNode || participants.presence().members?.has(senderOf(request)) === true)
    return 'a token cannot take part in migrations as a member of the cluster';
  return undefined;
}

/** Returns the instance for which a request speaks; '' = none. */
function senderOf(request: SchemaRequest): string {
  if ('participant' in request) return request.participant.id;
  if ('id' in request) return request.id;
  if ('node' in request) return request.node;
  return 'by' in request ? request.by : '';
}
