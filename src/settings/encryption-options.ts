import { dirname, resolve } from 'node:path';
import { type CommandInput, type Options, UsageError } from './command-input.ts';
import { KEY_FILE_OPTION, keyFileOf } from './key-files.ts';

export const ENCRYPTION_OPTIONS: Options = {
  ...KEY_FILE_OPTION,
  '--encrypt': 'with --key-file: encrypt the data directory first, if it is not encrypted yet',
};

/** Returns the key of the data directory `dir`. Throws UsageError, also if the key file is in that directory. */
export function encryptionKeyOf(input: CommandInput, dir: string): string | undefined {
  const key = keyFileOf(input);
  const file = input.text('key-file');
  if (file === undefined || dirname(resolve(file)) !== resolve(dir)) return key;
  throw new UsageError(
    `--key-file: ${file} is inside the data directory, so anyone who gets the disk also gets the key. Store the key file elsewhere, and keep a copy of it on another host`,
  );
}
