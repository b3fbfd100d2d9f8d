import nodeModule from 'node:module';
import process from 'node:process';

let loaded: typeof import('node:tls') | undefined;

/** Loads Node's TLS module on first use, because loading takes 5 % of startup time and most nodes do not need it. */
export function platformTls(): typeof import('node:tls') {
  // Any path will do for loading a built-in module, and a bundled application may not know its own path. The call is
  // written as `nodeModule.createRequire` because Webpack removes a `createRequire` that is imported by name.
  loaded ??= nodeModule.createRequire(process.execPath)('node:tls') as typeof import('node:tls');
  return loaded;
}
