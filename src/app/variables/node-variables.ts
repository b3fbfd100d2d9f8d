/* The flags of `quorate start` that a node under `openDatabase` or `quorate/register` takes from environment variables. */

import { existsSync } from 'node:fs';
import process from 'node:process';
import { QuorateError, Terms } from '../../common/base/index.ts';
import { CommandInput, encryptionKeyOf, type Options, UsageError } from '../../settings/index.ts';
import { credentialSources } from '../credentials/credential-files.ts';
import type { CredentialSource } from '../credentials/watched-credentials.ts';
import { DECLARATIONS, readNodeOptions } from '../node-options/declarations.ts';
import { FLAG_NAMES, type FlagNames } from '../node-options/flag-names.ts';
import { lineSink, logFormatOf } from '../node-options/log-lines.ts';
import { namingFor } from '../node-options/naming.ts';
import type { LogSink, NodeOptions } from '../options.ts';

/** The options that come from variables. */
export type NodeExtras = Partial<
  Omit<NodeOptions, 'dir' | 'address' | 'peers' | 'tls' | 'replica'>
>;
type Variables = Readonly<Record<string, string | undefined>>;

/** The variables of these options also concern a client, so `cluster-variables.ts` reads them. */
const OF_THE_PROCESS: readonly string[] = ['dir', 'address', 'peers', 'tls'];

const DECLARED = Object.entries(DECLARATIONS).filter(
  ([option, { variables }]) => variables !== 'none' && !OF_THE_PROCESS.includes(option),
);
const OPTIONS: Options = Object.assign(
  {},
  ...DECLARED.flatMap(([, { flags = {} }]) => Object.values(flags)),
);

export const NODE_VARIABLES: readonly FlagNames[] = FLAG_NAMES.filter(
  ({ usage }) => usage in OPTIONS,
);

/** Returns the options for a node with the data directory `dir`. Throws OPTIONS, with the names of the variables. */
export function nodeExtrasOf(variables: Variables, dir: string): NodeExtras {
  for (const { variable, isFile } of NODE_VARIABLES) if (isFile) requireFile(variables, variable);
  return reading(variables, (input) => ({
    ...readNodeOptions(input, DECLARED),
    encryptionKey: encryptionKeyOf(input, dir),
  }));
}

/** Returns the log that QUORATE_LOG_LEVEL and QUORATE_LOG_FORMAT ask for; undefined if neither is set. Throws OPTIONS. */
export function logSinkOf({
  QUORATE_LOG_LEVEL,
  QUORATE_LOG_FORMAT,
}: Variables): LogSink | undefined {
  if (QUORATE_LOG_LEVEL === undefined && QUORATE_LOG_FORMAT === undefined) return undefined;
  return lineSink(reading({ QUORATE_LOG_LEVEL, QUORATE_LOG_FORMAT }, logFormatOf));
}

/** Returns the token file for the node to reload, if there is one. */
export function tokenSources(
  variables: Variables,
  { http }: NodeExtras,
): readonly CredentialSource[] {
  return credentialSources(inputOf(variables), { http });
}

/** Throws OPTIONS if a variable names no file. The error leaves the value out, since that may be the secret itself. */
export function requireFile(variables: Variables, name: string): void {
  const file = variables[name];
  if (file === undefined || existsSync(file)) return;
  throw new QuorateError(
    'OPTIONS',
    `the file in ${name} cannot be read: this process finds no such file. ${name} takes the name of a file, not the key or token itself. A relative name starts at ${process.cwd()}`,
  );
}

function reading<T>(variables: Variables, read: (input: CommandInput) => T): T {
  try {
    return read(inputOf(variables));
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    throw new QuorateError('OPTIONS', error.message);
  }
}

function inputOf(variables: Variables): CommandInput {
  const values: Record<string, string> = {};
  for (const { variable, flag, isSwitch } of NODE_VARIABLES) {
    const value = variables[variable];
    if (value === undefined) continue;
    if (isSwitch && value !== '1')
      throw new UsageError(`${variable} must be 1 or 0, not "${value}"`);
    values[flag.slice(2)] = value;
  }
  return new CommandInput(values, [], OPTIONS, new Terms(namingFor('variables')));
}
