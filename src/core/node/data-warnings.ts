import { REPLACEMENT_ADVICE } from '../../common/cluster/index.ts';

// Log messages about data that this node or another member lacks.

export const MISSING_PAGES =
  'a log entry from another leader grew a database without including all of the new pages. ' +
  'This node treats the missing pages as empty, which is harmless. A C dqlite node, however, may crash on them each time it starts. ' +
  'If that happens, let that node rejoin with an empty data directory, so that it gets a snapshot with all pages';

export const QUARANTINED =
  'this node is quarantined: it may have lost data that it had acknowledged, ' +
  `so it neither votes nor acknowledges writes. ${REPLACEMENT_ADVICE}. In that case, quorate status says how to continue`;

export const MEMBER_LOST_ENTRIES =
  'a member has lost log entries that it had acknowledged: ' +
  'it was started on an old copy of its data directory, or lost part of it. ' +
  'The leader is sending the entries again. Until then they are on fewer nodes than they should be, ' +
  'and the member may also have forgotten a vote';
