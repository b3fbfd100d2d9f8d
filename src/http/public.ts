// The part of `src/http` that the package exports.
export type { HttpOptions } from './options.ts';
