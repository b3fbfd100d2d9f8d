/**
 * Advice on how a member gets its data back from the cluster. The old directory may hold the only copy of some data, so
 * the advice is to keep the directory until the other members are known to have everything.
 */
export const REPLACEMENT_ADVICE =
  'While the other members have a leader (quorate cluster list): stop this node, rename its data directory, and ' +
  'start it with --join and the addresses of other members; it joins under a new id and gets all data from them. ' +
  'Delete the old directory only when that is done. ' +
  'While they have no leader, or if there are no others, keep it as it is: it may hold the only copy';

/** `REPLACEMENT_ADVICE` plus the advice to run `quorate recover`. Used if only a part of the log is damaged. */
export const REST_ADVICE: string =
  `${REPLACEMENT_ADVICE}. If they never get one again, or this is a single node, ` +
  'continue with the remaining data: quorate recover DIRECTORY';
