/** Number of backups to keep. It has a file of its own so that the table of options loads no code for backups. */
export const DEFAULT_KEEP = 24;
