/* The node of the project in the working directory, which `openDatabase` or a plain `quorate start` runs. */
import process from 'node:process';
import {
  DEFAULT_DIRECTORY,
  developmentSettingsOf,
  directoryAddress,
  directoryUser,
  hasDirectory,
  openNetwork,
  startDevelopmentNode,
  startOrFindNode,
} from '../app/index.ts';
import { isInternalDatabase, QuorateError, silent } from '../common/base/index.ts';
import type { CommandInput } from '../settings/index.ts';
import type { Command } from './command.ts';
import {
  type Connection,
  connectionOf,
  connectionOrLocal,
  withCluster,
} from './connection-options.ts';

const ANSWER_MS = 5_000;

/**
 * Returns the node's address, if it is running and the command has no --servers. It takes any free port, so the address
 * of a stopped one means nothing. Throws DIRECTORY_LOCKED if that address belongs to the node of another directory.
 */
export async function developmentAddress(input: CommandInput): Promise<string | undefined> {
  if (input.has('servers')) return undefined;
  if ((await directoryUser(DEFAULT_DIRECTORY)) === undefined) return undefined;
  const address = await storedAddress();
  if (address === undefined) return undefined;
  const network = openNetwork(connectionOrLocal(input).tls);
  if ((await hasDirectory(network, address, DEFAULT_DIRECTORY)) !== false) return address;
  throw new QuorateError(
    'DIRECTORY_LOCKED',
    `./${DEFAULT_DIRECTORY} is in use, but the node at its last address, ${address}, has another directory, such as that of a copy of this project. Try again when this project's node has started`,
  );
}

/** Gives --servers the node's address, if it is missing and the node is running. */
export async function withDevelopmentNode(input: CommandInput): Promise<CommandInput> {
  const servers = await developmentAddress(input);
  if (servers === undefined) return input;
  console.error(`quorate: using the node of ./${DEFAULT_DIRECTORY}, at ${servers}`);
  return input.with({ servers });
}

/** Like `withDevelopmentNode`, but if the node is stopped, it runs in this process until `run` ends. */
export async function startingDevelopmentNode(
  input: CommandInput,
  run: (input: CommandInput) => Promise<number>,
): Promise<number> {
  const settings = developmentSettingsOf(process.env, '.');
  const { address, node } = await startOrFindNode(settings, silent, () =>
    startDevelopmentNode(settings, silent),
  );
  try {
    await node?.ready();
    return await run(input.with({ servers: address }));
  } finally {
    await node?.close();
  }
}

/** Returns the URL of the running node's dashboard, if it has one and tells this command. Never rejects. */
export function developmentDashboard(input: CommandInput): Promise<string | undefined> {
  const ask = async (): Promise<string | undefined> => {
    const address = await developmentAddress(input);
    if (address === undefined) return undefined;
    const status = await withCluster(connectionOrLocal(input, address), (cluster) =>
      cluster.status(address, { timeoutMs: ANSWER_MS }),
    );
    return status.profile?.dashboard;
  };
  return ask().catch(() => undefined);
}

/** The address in an encrypted directory cannot be read without the key. */
function storedAddress(): Promise<string | undefined> {
  return directoryAddress(DEFAULT_DIRECTORY).catch(() => undefined);
}

/** Returns the name of the application's database, if the cluster has exactly one. */
export async function onlyDatabase(connection: Connection): Promise<string | undefined> {
  const all = await withCluster(connection, (cluster) =>
    cluster.databases(undefined, { timeoutMs: ANSWER_MS }),
  ).catch(() => []);
  const names = all.filter((name) => !isInternalDatabase(name));
  return names.length === 1 ? names[0] : undefined;
}

/** Gives --database the name of the only database, if it is missing. */
export async function withOnlyDatabase(input: CommandInput): Promise<CommandInput> {
  if (input.has('database')) return input;
  return input.with({ database: await onlyDatabase(connectionOf(input)) });
}

/** Gives --servers and --database their defaults, if --servers is missing and the node is running. */
export async function withDevelopmentDatabase(input: CommandInput): Promise<CommandInput> {
  const servers = await developmentAddress(input);
  return servers === undefined ? input : await withOnlyDatabase(input.with({ servers }));
}

/** Lets a command that needs --servers or --dir, and has neither, use the node or its directory. */
export function findingDevelopmentNode(command: Command): Command {
  const completed = async (given: CommandInput): Promise<CommandInput> => {
    if (given.has('dir')) return given;
    const input = await withDevelopmentDatabase(given);
    if (input.has('servers')) return input;
    const canStart = input.accepts('dir') && (await storedAddress()) !== undefined;
    return canStart ? input.with({ dir: DEFAULT_DIRECTORY }) : input;
  };
  return { ...command, run: async (input) => command.run(await completed(input)) };
}
