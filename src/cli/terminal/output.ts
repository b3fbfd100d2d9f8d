import { fstatSync, writeFileSync } from 'node:fs';
import process from 'node:process';
import { isError, messageOf, printableLines, QuorateError } from '../../common/base/index.ts';
import type { CommandInput } from '../../settings/index.ts';

const STANDARD_OUTPUT = 1;

/**
 * Writes data to standard output. On a terminal, control characters are escaped so that the terminal does not interpret
 * them. A file or pipe gets every byte unchanged. Throws FILE_FAILED.
 */
export function writeData(text: string): void {
  if (process.stdout.isTTY) process.stdout.write(printableLines(text));
  // Write to files directly, because Node's stream ignores a partial write to a full disk.
  else if (fstatSync(STANDARD_OUTPUT).isFile()) writeAll(STANDARD_OUTPUT, 'standard output', text);
  else process.stdout.write(text);
}

/** Prints a command's result: `data` as JSON with --json, otherwise `text()` with control characters escaped. */
export function printResult(input: CommandInput, data: unknown, text: () => string): void {
  if (input.has('json')) writeData(`${JSON.stringify(data, plainNumber, 2)}\n`);
  else console.log(printableLines(text()));
}

/** JSON replacer for bigints. Values above 2^53 become strings, as in the wire protocol. */
function plainNumber(_name: string, value: unknown): unknown {
  if (typeof value !== 'bigint') return value;
  return value <= BigInt(Number.MAX_SAFE_INTEGER) ? Number(value) : value.toString();
}

/** Writes all of `text` to an open file. Throws FILE_FAILED, whose message calls the file `name`. */
export function writeAll(file: number, name: string, text: string): void {
  try {
    writeFileSync(file, text);
  } catch (error) {
    throw fileFailure(
      `cannot write to ${name}, so the output is incomplete and must not be used`,
      error,
    );
  }
}

export function fileFailure(what: string, cause: unknown): QuorateError {
  return new QuorateError('FILE_FAILED', `${what}: ${messageOf(cause)}`, { cause });
}

/** Returns FILE_FAILED if the operating system has refused to read the file; undefined for other errors. */
export function unreadable(path: string, error: unknown): QuorateError | undefined {
  const isRefused = isError(error) && 'syscall' in error;
  return isRefused ? fileFailure(`${path} cannot be read`, error) : undefined;
}
