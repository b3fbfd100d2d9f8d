/** The bytes "starting", sent instead of a protocol version to ask only for the progress of a node's startup. */
export const STARTUP_PROGRESS_REQUEST = 0x676e_6974_7261_7473n;
