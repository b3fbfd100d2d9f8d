import { ByteReader, ByteWriter, type Role, type Value } from '../../base/index.ts';
import { beginMessage, finishMessage } from '../message.ts';
import { type Field, MessageTable, reserved, TEXT, U32, U64 } from '../message-table.ts';
import { type DecodedParameters, MALFORMED_PARAMETERS, readTuple, writeTuple } from './tuple.ts';

/** Roles by their codes in the client protocol. Raft configurations use different codes. */
export const CLIENT_ROLES: readonly Role[] = ['voter', 'stand-by', 'spare'];

/** The role in an Assign request. Defaults to voter if unknown, or if missing as in dqlite's old Promote request. */
const ASSIGNED_ROLE: Field<Role> = {
  write: (writer, role) => writer.safe(CLIENT_ROLES.indexOf(role)),
  read: (reader) => CLIENT_ROLES[reader.remaining > 0 ? Number(reader.u64()) : 0] ?? 'voter',
};

/** The requests of dqlite's protocol (client-protocol.md §4). SQL parameters follow the fields listed here. */
const REQUESTS = new MessageTable({
  leader: [0, { reserved: reserved(8) }],
  client: [1, { id: U64 }],
  heartbeat: [2, { timestamp: U64 }],
  open: [3, { name: TEXT, flags: U64, vfs: TEXT }],
  prepare: [4, { db: U64, sql: TEXT }],
  exec: [5, { db: U32, statement: U32 }],
  query: [6, { db: U32, statement: U32 }],
  finalize: [7, { db: U32, statement: U32 }],
  'exec-sql': [8, { db: U64, sql: TEXT }],
  'query-sql': [9, { db: U64, sql: TEXT }],
  interrupt: [10, { db: U64 }],
  connect: [11, { id: U64, address: TEXT }],
  add: [12, { id: U64, address: TEXT }],
  assign: [13, { id: U64, role: ASSIGNED_ROLE }],
  remove: [14, { id: U64 }],
  dump: [15, { name: TEXT }],
  cluster: [16, { format: U64 }],
  transfer: [17, { id: U64 }],
  describe: [18, { format: U64 }],
  weight: [19, { weight: U64 }],
});

export const REQUEST = REQUESTS.codes;

/** Schema of a Dump request, and of its response, with the log index of the database (client-protocol.md §8.12). */
export const INDEXED_DUMP = 128;

type Message = NonNullable<ReturnType<typeof REQUESTS.read>>;
type WithParameters = 'exec' | 'query' | 'exec-sql' | 'query-sql';

type Requests<P> =
  | Exclude<Message, { readonly type: 'prepare' | 'dump' | WithParameters }>
  | (Extract<Message, { readonly type: 'dump' }> & { readonly schema?: typeof INDEXED_DUMP })
  | (Extract<Message, { readonly type: 'prepare' }> & { readonly schema: number })
  | (Extract<Message, { readonly type: WithParameters }> & {
      /** Encoding of the parameter list: 0 = the number of parameters is an 8-bit field, 1 = a 32-bit field. */
      readonly schema: number;
      readonly parameters: P;
      /** If true, every JavaScript number among the parameters is sent as a float, even a whole one. */
      readonly exact?: boolean | undefined;
    });

/** A request as a client sends it. */
export type ClientRequest = Requests<readonly Value[]>;

/** A request as a server reads it. */
export type DecodedRequest =
  | Requests<DecodedParameters>
  /** A request of unknown type or format version (`schema`). It gets error 1005, and the connection stays open. */
  | { readonly type: 'unknown'; readonly code: number; readonly schema: number };

/** Encodes a request and its header with C's exact bytes (W1). Throws RangeError for values the protocol cannot carry. */
export function encodeClientRequest(request: ClientRequest): Uint8Array<ArrayBuffer> {
  const schema = 'schema' in request ? (request.schema ?? 0) : 0;
  const writer = beginMessage(new ByteWriter(128), REQUEST[request.type], schema);
  REQUESTS.write(writer, request);
  if ('parameters' in request) writeTuple(writer, request.parameters, schema, request.exact);
  return finishMessage(writer);
}

/** Decodes a request's body, ignoring trailing bytes. Throws DecodeError if a field runs past the end. */
export function decodeClientRequest(
  code: number,
  schema: number,
  body: Uint8Array,
): DecodedRequest {
  const reader = new ByteReader(body);
  const hasParameters =
    code >= REQUEST.exec && code <= REQUEST['query-sql'] && code !== REQUEST.finalize;
  if (hasParameters && schema > 1) return { type: 'unknown', code, schema };
  // Nearly all requests are Exec or Query, so these bypass the table-driven decoder, which is several times slower.
  if (code === REQUEST.exec || code === REQUEST.query) {
    const type = code === REQUEST.exec ? 'exec' : 'query';
    const [db, statement] = [reader.u32(), reader.u32()];
    return { type, db, statement, schema, parameters: readTuple(reader, schema) };
  }
  const request = REQUESTS.read(code, reader);
  if (request === undefined) return { type: 'unknown', code, schema };
  switch (request.type) {
    case 'prepare':
      return Object.assign(request, { schema });
    case 'dump':
      return schema === INDEXED_DUMP ? { ...request, schema } : request;
    case 'exec':
    case 'query':
    case 'exec-sql':
    case 'query-sql':
      return Object.assign(request, { schema, parameters: readTuple(reader, schema) });
    default:
      return request;
  }
}

export function areUsable(parameters: DecodedParameters): parameters is readonly Value[] {
  return parameters !== MALFORMED_PARAMETERS;
}
