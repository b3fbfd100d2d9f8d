// A member's report of its backups has an empty string where there is nothing to say. The schedule uses the same values.

/** In place of a message for the operator: nothing is wrong. */
export const NO_PROBLEM = '';
/** In place of the name of the newest backup: the cluster has not recorded one. */
export const NONE_RECORDED = '';
/** In place of the name of a line: there is no backup to take it from. */
export const NO_LINE = '';
