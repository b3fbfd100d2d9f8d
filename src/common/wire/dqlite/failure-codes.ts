/** The codes of a FAILURE response that are no result codes of SQLite (client-protocol.md §10). */
export const PROTOCOL_FAILURE = {
  EMPTY_STATEMENT: 0,
  DATABASE_NOT_FOUND: 1002,
  PARSE: 1005,
} as const;
