export { HttpServer, type HttpServerOptions } from './http-server.ts';
export type { HttpOptions } from './options.ts';
