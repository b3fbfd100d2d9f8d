import module from 'node:module';
import process from 'node:process';

let loaded: typeof import('node:tls') | undefined;

/** Loads Node's TLS module on first use, because loading takes 5 % of startup time and most nodes do not need it. */
export function platformTls(): typeof import('node:tls') {
  // `createRequire` can start from any file, and a bundled program may not know its own path. It is called through
  // `module` because Webpack removes a `createRequire` that is imported by name.
  loaded ??= module.createRequire(process.execPath)('node:tls') as typeof import('node:tls');
  return loaded;
}
