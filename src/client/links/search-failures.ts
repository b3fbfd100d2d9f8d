import { codeOf, isError, QuorateError } from '../../common/base/index.ts';
import { NotAnswered, tlsRefusal } from '../errors.ts';
import type { LeaderClaim } from './link.ts';

const SYSTEM: Readonly<Record<string, string>> = {
  ECONNREFUSED: 'connection refused',
  ECONNRESET: 'connection reset',
  ENOTFOUND: 'no such host',
  EAI_AGAIN: 'temporary failure in name resolution',
  EHOSTUNREACH: 'host unreachable',
  ENETUNREACH: 'network unreachable',
  ETIMEDOUT: 'connection timed out',
};

/** Records for each server why the search for a leader failed there, for the message of a TIMEOUT error. */
export class SearchFailures {
  /** The last failure for each server address. `refusal` is set for TLS errors, which a retry cannot fix. */
  readonly #failures = new Map<string, { reason: string; refusal?: QuorateError | undefined }>();

  /** Records that a server could not be reached or did not answer. */
  failed(address: string, error: unknown): void {
    this.#failures.set(address, { reason: describeFailure(error), refusal: tlsRefusal(error) });
  }

  /** Records that a server has answered, but is not the leader or not ready to lead. */
  claimed(address: string, claim: LeaderClaim): void {
    const known =
      claim.address === '' ? 'knows of no leader' : `reports ${claim.address} as the leader`;
    this.#failures.set(address, { reason: claim.self ? 'is not ready to lead yet' : known });
  }

  /** Returns one line that says for each server why no leader was found there. */
  describe(servers: readonly string[]): string {
    const each = servers.map(
      (server) => `${server}: ${this.#failures.get(server)?.reason ?? 'no answer yet'}`,
    );
    return `no leader found among the servers: ${each.join('; ')}`;
  }

  /** Throws TLS_REFUSED if all servers refuse the connection, since further attempts are useless. */
  checkRefusal(servers: readonly string[]): void {
    const refusals = servers.map((server) => this.#failures.get(server)?.refusal);
    if (refusals.length > 0 && !refusals.includes(undefined)) throw refusals[0];
  }

  /** Forgets all failures. Called when a leader is found. */
  clear(): void {
    this.#failures.clear();
  }
}

function describeFailure(error: unknown): string {
  if (error instanceof NotAnswered && error.ended !== undefined) return 'no answer';
  const cause = error instanceof NotAnswered ? (error.cause ?? error) : error;
  if (cause instanceof NotAnswered && cause.ended !== undefined) return 'no answer';
  if (cause instanceof QuorateError && cause.code === 'MALFORMED') {
    return 'responds, but not with the Quorate or dqlite protocol; is another service using this port?';
  }
  if (!isError(cause)) return String(cause);
  const code = codeOf(cause);
  return code in SYSTEM ? `${SYSTEM[code]} (${code})` : cause.message;
}
