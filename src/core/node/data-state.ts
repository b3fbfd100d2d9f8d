/**
 * Which reads may use a node's data. In every state but the first, the node is "detached", and clients go to the members.
 *
 * | state | who reads the data | a member | a replica |
 * |---|---|---|---|
 * | 'attached' | every read | is a voter or a stand-by | has caught up |
 * | 'behind' | only `db.local` | is about to get such a role again | has fallen behind since, or gets no more log |
 * | 'unusable' | nobody | is a spare, or is not in the cluster | is making its first copy, or its data has expired |
 *
 * A replica starts as 'unusable', and leaves that state only for 'attached'.
 */
export const DATA_STATES = ['attached', 'behind', 'unusable'] as const;

export type DataState = (typeof DATA_STATES)[number];
