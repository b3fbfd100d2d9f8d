import { isError } from '../value-kinds.ts';
import { adviceFor, codeOf } from './system-errors.ts';

export function messageOf(error: unknown): string {
  return isError(error) ? error.message : String(error);
}

/** Returns the message of an error, followed by the advice for its code, or else by `otherwise`. */
export function withAdvice(error: unknown, otherwise?: string): string {
  const advice = adviceFor(error) ?? otherwise;
  return advice === undefined ? messageOf(error) : `${messageOf(error)}. ${advice}`;
}

/** For `catch`: an error with one of these codes gives undefined, and any other error is thrown again. */
export function ignore(...codes: readonly string[]): (error: unknown) => undefined {
  return (error) => {
    if (!codes.includes(codeOf(error))) throw error;
  };
}
