/* The node of the project in the working directory, which `openDatabase` or a plain `quorate start` runs. */
import { DEFAULT_DIRECTORY, directoryAddress, directoryUser } from '../app/index.ts';
import { isInternalDatabase } from '../common/base/index.ts';
import type { CommandInput } from '../settings/index.ts';
import type { Command } from './command.ts';
import { type Connection, connectionOf, withCluster } from './connection-options.ts';

const LIST_MS = 5_000;

/** Returns the node's address, if it is running. It takes any free port, so the address of a stopped one means nothing. */
export async function developmentAddress(): Promise<string | undefined> {
  if ((await directoryUser(DEFAULT_DIRECTORY)) === undefined) return undefined;
  return await storedAddress();
}

/** The address in an encrypted directory cannot be read without the key. */
function storedAddress(): Promise<string | undefined> {
  return directoryAddress(DEFAULT_DIRECTORY).catch(() => undefined);
}

/** Returns the name of the application's database, if the cluster has exactly one. */
export async function onlyDatabase(connection: Connection): Promise<string | undefined> {
  const all = await withCluster(connection, (cluster) =>
    cluster.databases(undefined, { timeoutMs: LIST_MS }),
  ).catch(() => []);
  const names = all.filter((name) => !isInternalDatabase(name));
  return names.length === 1 ? names[0] : undefined;
}

/** Gives --database the name of the only database, if it is missing. */
export async function withOnlyDatabase(input: CommandInput): Promise<CommandInput> {
  if (input.has('database')) return input;
  return input.with({ database: await onlyDatabase(connectionOf(input)) });
}

/** Lets a command that needs --servers or --dir, and has neither, use the node or its directory. */
export function findingDevelopmentNode(command: Command): Command {
  const completed = async (input: CommandInput): Promise<CommandInput> => {
    if (input.has('servers') || input.has('dir')) return input;
    const servers = await developmentAddress();
    if (servers !== undefined) return await withOnlyDatabase(input.with({ servers }));
    const canStart = input.accepts('dir') && (await storedAddress()) !== undefined;
    return canStart ? input.with({ dir: DEFAULT_DIRECTORY }) : input;
  };
  return { ...command, run: async (input) => command.run(await completed(input)) };
}
