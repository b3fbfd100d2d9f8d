import { isError } from '../value-kinds.ts';

export function messageOf(error: unknown): string {
  return isError(error) ? error.message : String(error);
}

/** Returns the code of an error, such as ENOENT from the operating system, or '' if it has none. */
export function codeOf(error: unknown): string {
  return isError(error) && 'code' in error ? String(error.code) : '';
}

/** For `catch`: an error with one of these codes gives undefined, and any other error is thrown again. */
export function ignore(...codes: readonly string[]): (error: unknown) => undefined {
  return (error) => {
    if (!codes.includes(codeOf(error))) throw error;
  };
}

export function isDiskFull(error: unknown): boolean {
  return ['ENOSPC', 'EDQUOT'].includes(codeOf(error));
}
