import process from 'node:process';

/**
 * Whether tests include the longest runs and all their seeds. They do, except in the checks of each change:
 * `.ci/run` leaves those to `.ci/run --release`.
 */
export const IS_FULL_RUN = process.env.FULL_RUN !== '0';
