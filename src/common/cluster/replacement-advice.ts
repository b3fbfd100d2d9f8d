import { settingNamed } from '../base/index.ts';

/**
 * Text for error messages that tells an operator how a member with unusable data gets a new copy from the cluster. It
 * says to keep the member's old data directory until then, because that may hold the only copy of some data.
 */
export const REPLACEMENT_ADVICE: string =
  'If the other members have a leader (see quorate cluster list), stop this node, rename its data directory, and ' +
  `restart the node with ${settingNamed('--join', 'join')} and the addresses of other members; it then joins with a new ID and copies all data from them. ` +
  'Delete the old directory only when the node has caught up. ' +
  'If the other members have no leader, or there are no other members, leave the directory as it is: it may hold the only copy of the data';

/** Advice for a partly damaged log: rejoin the cluster, or else keep the intact part with `quorate recover`. */
export const RECOVERY_ADVICE: string =
  `${REPLACEMENT_ADVICE}. If the cluster can never elect a leader again, or this is its only node, ` +
  'rebuild the cluster from the remaining data with quorate recover DIRECTORY';
