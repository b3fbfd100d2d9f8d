import { QuorateError } from './error.ts';

/** The error for something that `ulimit -v` keeps from starting. */
export function tooLittleAddressSpace(what: string, cause?: unknown): QuorateError {
  return new QuorateError(
    'SQLITE_NOMEM',
    `${what} cannot start: the system gives this process too little virtual memory. Remove the limit before you start the process: ulimit -v unlimited`,
    { cause },
  );
}
