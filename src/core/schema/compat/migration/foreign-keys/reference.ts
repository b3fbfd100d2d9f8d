/* Serves old programs: migrations that rely on the results of 0.5.0. Do not extend it (see README.md). */

/** Ends the errors of this folder, whose causes take more than a message to explain. */
export const SEE_RARE_CASES = 'See docs/reference/migration-rules.md#foreign-keys-rare-cases';
