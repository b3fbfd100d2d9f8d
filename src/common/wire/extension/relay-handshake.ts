import {
  type Clock,
  type Connection,
  DecodeError,
  LIMITS,
  type NodeId,
  onAbort,
  QuorateError,
} from '../../base/index.ts';
import { HANDSHAKE, MessageReader, type WireMessage } from '../message.ts';
import { type ExtensionRequest, encodeExtensionRequest, HELLO, RELAYS } from './request.ts';
import { decodeExtensionResponse, EXTENSION_RESPONSE } from './response.ts';

/** Each of these requests has a connection of its own, on which it follows Hello. */
export type RelayRequest = Extract<ExtensionRequest, { type: 'relay' | 'relayed' | 'recall' }>;

export interface RelayHandshake {
  readonly request: RelayRequest;
  readonly token?: string | undefined;
  /** The node that must answer. Any other is sent nothing but Hello. */
  readonly nodeId?: NodeId | undefined;
  readonly signal?: AbortSignal | undefined;
}

export const CANNOT_RELAY = 'it runs C dqlite, or takes no relayed connections';

/**
 * Sends Hello and then the request on a new connection, and resolves to the id of the node that has accepted it. That
 * node then sends nothing until it is spoken to, so the caller can hand the connection to other code. On failure the
 * connection is closed, and a QuorateError means that the node itself has refused the request.
 */
export function relayHandshake(
  connection: Connection,
  clock: Clock,
  { request, token, nodeId, signal }: RelayHandshake,
): Promise<NodeId> {
  return new Promise((resolve, reject) => {
    const timer = clock.after(LIMITS.handshakeMs, () => fail(new Error('no answer')));
    const unlisten = onAbort(signal, () => fail(new Error('the relay is no longer needed')));
    const finish = (): void => {
      timer.cancel();
      unlisten();
    };
    const fail = (reason: Error): void => {
      finish();
      reject(reason);
      connection.destroy();
    };
    const receive = ({ type, body }: WireMessage): void => {
      if (type < EXTENSION_RESPONSE.hello) throw new DecodeError(CANNOT_RELAY);
      const response = decodeExtensionResponse(type, body);
      if (response.type === 'hello') {
        if (((response.features ?? 0) & RELAYS) === 0) throw new DecodeError(CANNOT_RELAY);
        if (nodeId !== undefined && response.nodeId !== nodeId)
          throw new DecodeError('another node answers at its address');
        connection.write(encodeExtensionRequest(request));
      } else if (response.type === 'failure') {
        fail(new QuorateError(response.code, response.message));
      } else if (response.type === 'end') {
        finish();
        resolve(response.nodeId);
      }
    };
    const reader = new MessageReader();
    connection.start({
      data: (bytes) => {
        try {
          reader.push(bytes);
          for (let next = reader.next(); next !== undefined; next = reader.next()) receive(next);
        } catch (error) {
          if (!(error instanceof DecodeError)) throw error;
          fail(new Error(error.message));
        }
      },
      close: (reason) => fail(reason ?? new Error('the connection was closed')),
    });
    connection.writeAll([HANDSHAKE, encodeExtensionRequest({ ...HELLO, token })]);
  });
}
