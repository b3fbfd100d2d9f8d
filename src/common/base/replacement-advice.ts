/**
 * Text for error messages that tells an operator how a member with unusable data gets a new copy from the cluster. It
 * says to keep the member's old data directory until then, because that may hold the only copy of some data.
 */
export const REPLACEMENT_ADVICE =
  'While the other members have a leader (quorate cluster list): stop this node, rename its data directory, and ' +
  'start it with --join and the addresses of other members; it joins under a new id and gets all data from them. ' +
  'Delete the old directory only when that is done. ' +
  'While they have no leader, or if there are no others, keep it as it is: it may hold the only copy';

/** Advice for a partly damaged log: rejoin the cluster, or else keep the intact part with `quorate recover`. */
export const REST_ADVICE: string =
  `${REPLACEMENT_ADVICE}. If they never get one again, or this is a single node, ` +
  'continue with the remaining data: quorate recover DIRECTORY';
