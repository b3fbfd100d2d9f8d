import { failure, type RequestFailure } from '../../../common/base/index.ts';
import {
  type RevocationSource,
  type Rights,
  rightsOfToken,
  type StoredToken,
  TOKEN_INVALID,
} from '../../../common/rights/index.ts';

/** The tokens that the cluster stores. */
export interface TokenSource extends RevocationSource {
  /** Finds a stored token by the id in a token string. Reads linearizably, and rejects if the leader cannot be reached. */
  find(text: string): Promise<StoredToken | undefined>;
}

export const NO_TOKENS: TokenSource = {
  find: async () => undefined,
  revokedAmong: async () => [],
  revokedOnReplica: async () => [],
};

const INVALID = failure('UNAUTHORIZED', TOKEN_INVALID);
const NOT_CHECKED = failure(
  'TIMEOUT',
  'this node cannot check the access token now, because it gets no answer from a leader',
  { retryable: true },
);

/** Returns the rights of a token, or why it is not accepted. Never rejects. */
export async function checkToken(
  tokens: TokenSource,
  text: string,
): Promise<Rights | RequestFailure> {
  // The error is not passed on, since it may describe the cluster to a stranger.
  return await tokens.find(text).then(
    (stored) => rightsOfToken(text, stored) ?? INVALID,
    () => NOT_CHECKED,
  );
}
