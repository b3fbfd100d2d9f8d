import {
  ByteWriter,
  type Clock,
  type Connection,
  type Network,
  type NodeId,
} from '../../../common/base/index.ts';
import {
  decodeExtensionResponse,
  EXTENSION_RESPONSE,
  EXTENSION_VERSION,
  encodeExtensionRequest,
  MessageReader,
  PROTOCOL_VERSION,
  type WhoAnswer,
  type WhoQuestion,
  type WireMessage,
} from '../../../common/wire/index.ts';
import type { NodeContext } from '../context.ts';

/** A node's answer about itself is small, however many members there are. */
const ANSWER_BYTES = 1024 * 1024;

/** The node to ask, and the time limits for connecting and for the answer, in ms. */
export interface Asked {
  readonly network: Pick<Network, 'dial'>;
  readonly clock: Clock;
  readonly address: string;
  readonly dialMs: number;
  readonly answerMs: number;
}

export function askedAt(
  { options, timers }: Pick<NodeContext, 'options' | 'timers'>,
  address: string,
): Asked {
  const { network, clock } = options;
  const { electionTimeoutMs } = timers;
  return { network, clock, address, dialMs: electionTimeoutMs, answerMs: electionTimeoutMs };
}

export interface Answer<T> {
  /** 'silent' = nothing came in time; 'closed' = the connection ended, or the answer made no sense. */
  readonly answer: T | 'silent' | 'closed';
  /** The connection, for further use. Data that arrives before that is dropped. */
  readonly connection: Connection;
}

/**
 * Asks with the client protocol. `read` gets the messages until it returns the answer. Rejects without a connection.
 */
export async function askNode<T>(
  { network, clock, address, dialMs, answerMs }: Asked,
  request: readonly Uint8Array[],
  read: (message: WireMessage) => T | undefined,
): Promise<Answer<T>> {
  const connection = await network.dial(address, dialMs);
  const reader = new MessageReader(ANSWER_BYTES);
  const answer = await new Promise<Answer<T>['answer']>((resolve) => {
    let settled = false;
    const settle = (value: Answer<T>['answer']): void => {
      settled = true;
      silence.cancel();
      resolve(value);
    };
    const silence = clock.after(answerMs, () => settle('silent'));
    connection.start({
      data: (bytes) => {
        if (settled) return;
        try {
          reader.push(bytes);
          while (!settled) {
            const message = reader.next();
            if (message === undefined) return;
            const value = read(message);
            if (value !== undefined) settle(value);
          }
        } catch {
          settle('closed');
          connection.destroy();
        }
      },
      close: () => settle('closed'),
    });
    connection.writeAll([new ByteWriter(8).u64(PROTOCOL_VERSION).finish(), ...request]);
  });
  return { answer, connection };
}

/**
 * Answer to Hello and Who. 'quorate' without `who`: a release without that question. 'c': the failure that C returns
 * for unknown requests. 'silent': C before 1.12, or a node that hangs.
 */
export type PeerAnswer =
  | {
      readonly kind: 'quorate';
      readonly id: NodeId;
      readonly address: string;
      readonly who: WhoAnswer | undefined;
    }
  | { readonly kind: 'c' | 'silent' | 'unreachable' };

/** Asks a node who it is, on a connection for further use. Rejects if no connection is possible. */
export async function greet(
  asked: Asked,
  question: WhoQuestion,
): Promise<{ readonly answer: PeerAnswer; readonly connection: Connection }> {
  /** What is known if nothing more comes. */
  let known: PeerAnswer = { kind: 'silent' };
  const { answer, connection } = await askNode<PeerAnswer>(
    asked,
    [
      encodeExtensionRequest({ type: 'hello', version: EXTENSION_VERSION }),
      encodeExtensionRequest({ type: 'who', request: 1, ...question }),
    ],
    ({ type, body }) => {
      if (type < EXTENSION_RESPONSE.hello) return known.kind === 'silent' ? { kind: 'c' } : known;
      const response = decodeExtensionResponse(type, body);
      if (response.type === 'hello') {
        const { nodeId: id, address } = response;
        known = { kind: 'quorate', id, address, who: undefined };
      } else if (response.type === 'who') {
        return { kind: 'quorate', id: response.id, address: response.address, who: response };
      }
      return undefined;
    },
  );
  if (answer === 'silent') return { answer: known, connection };
  return { answer: answer === 'closed' ? { kind: 'unreachable' } : answer, connection };
}

/** Never rejects. */
export async function probePeer(asked: Asked, question: WhoQuestion): Promise<PeerAnswer> {
  try {
    const { answer, connection } = await greet(asked, question);
    connection.destroy();
    return answer;
  } catch {
    return { kind: 'unreachable' };
  }
}
