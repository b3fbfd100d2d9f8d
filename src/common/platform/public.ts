// The part of this folder that belongs to the package's public API.
export type { TlsOptions, TlsTrust } from './tls/tls-options.ts';
