export { ClientConnection } from './client-connection.ts';
export { EarlyClients } from './early-clients.ts';
export { Server, type ServerOptions } from './server.ts';
export type { RelayOptions, SessionContext } from './session-context.ts';
export type { TokenSource } from './tokens/token-check.ts';
