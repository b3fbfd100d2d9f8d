import { QuorateError, SQLITE } from '../../common/base/index.ts';
import type { ClientRequest } from '../../common/wire/index.ts';

interface Meaning {
  readonly code: string;
  readonly retryable: boolean;
  /** Message to show instead of dqlite's own, where that one is unhelpful. */
  readonly message?: string;
}

const refused = (code: string): Meaning => ({ code, retryable: false });
const transient = (code: string): Meaning => ({ code, retryable: true });
const NO_SUCH_MEMBER = { ...refused('MEMBER_NOT_FOUND'), message: 'no cluster member has this ID' };

const NOT_CAUGHT_UP = {
  ...transient('NO_CONNECTION'),
  message:
    'the member is unreachable, or has not caught up yet: the leader keeps sending it data, so try again later',
};

const LAST_VOTER = {
  ...refused('LAST_VOTER'),
  message: 'the only voter cannot be removed or demoted: promote another member to voter first',
};
const NO_MAJORITY = {
  ...transient('NO_MAJORITY'),
  message:
    'after this change, a majority of the voters would be unreachable: start the voters that are down, or first remove those that are gone for good',
};

/** Membership errors by message text, since dqlite gives them all the same error number (client-protocol.md §10.3). */
const MEANINGS: ReadonlyMap<string, Meaning> = new Map([
  ['server ID is not valid', NO_SUCH_MEMBER],
  ['Resource not found', NO_SUCH_MEMBER],
  ['server role is not valid', refused('BAD_ROLE')],
  ['no voter would be left', LAST_VOTER],
  [
    'a majority of the voters that would be left does not answer: start them, or first remove those that are gone',
    NO_MAJORITY,
  ],
  ['server address is too long', refused('ADDRESS_TOO_LONG')],
  ['the cluster has as many members as it can have', refused('TOO_MANY_MEMBERS')],
  ['server ID already in use', refused('DUPLICATE_ID')],
  ['server address already in use', refused('DUPLICATE_ADDRESS')],
  ['no connection to remote server available', NOT_CAUGHT_UP],
  ['leadership transfer failed', transient('TRANSFER_FAILED')],
]);

/** Explains a refused change of the membership to the caller. Returns other errors unchanged. */
export function membershipError(error: unknown, request: ClientRequest['type']): unknown {
  if (!(error instanceof QuorateError) || error.rawCode !== SQLITE.ERROR) return error;
  const meaning = MEANINGS.get(error.message);
  if (meaning === undefined) return error;
  const { code, retryable } = meaning;
  const isNoVoter = request === 'transfer' && code === 'MEMBER_NOT_FOUND';
  const message = isNoVoter ? 'no voter has this ID' : (meaning.message ?? error.message);
  return new QuorateError(code, message, { retryable, cause: error });
}
