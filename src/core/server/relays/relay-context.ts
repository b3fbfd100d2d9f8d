import {
  type Clock,
  type Connection,
  failure,
  type RequestFailure,
} from '../../../common/base/index.ts';
import type { RelayRequest } from '../../../common/wire/index.ts';
import type { RelayOptions, SessionContext } from '../session-context.ts';

export type Request<T extends RelayRequest['type']> = Extract<RelayRequest, { readonly type: T }>;

export interface RelayContext extends Pick<SessionContext, 'services'>, RelayOptions {
  readonly clock: Clock;
}

/** A connection on which a request about a relay has arrived. Its sessions have ended, and send nothing any more. */
export interface Asker {
  readonly connection: Connection;
  /** Its address, and its certificate or token. */
  readonly name: string;
  isClosed(): boolean;
  /** Counts the connection against the limits on clients. Returns false if one is reached. */
  admit(): boolean;
  /** Answers that the request is accepted. */
  accept(): void;
  /** Answers with a failure, and ends the connection. */
  refuse(reason: RequestFailure): void;
  /** Stops counting the connection, since it has ended or now belongs to another part of the server. */
  release(): void;
}

/** Returns a refusal that this node would repeat if the client asked again now. */
export function cannotRelay(why: string): RequestFailure {
  return failure('CONNECTION_LOST', why, { retryable: true });
}

/** A chain of relays would let one client multiply its bytes. */
export const ALREADY_RELAYED = cannotRelay('a relayed connection cannot be relayed again');
