// The part of this folder that belongs to the package's public API.
export type { TlsOptions } from './tls/tls-options.ts';
