import { QuorateError } from '../common/base/index.ts';

/** Returns a handler for `catch` that turns a QuorateError with this code, or with any code, into undefined. */
export function ignoring(code?: string): (error: unknown) => undefined {
  return (error) => {
    if (error instanceof QuorateError && (code === undefined || error.code === code))
      return undefined;
    throw error;
  };
}
