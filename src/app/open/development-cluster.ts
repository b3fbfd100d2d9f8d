/* The first process of a project runs the development node. Later ones are its clients, and take over when it ends. */
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { resolve } from 'node:path';
import {
  ignoreFailure,
  messageOf,
  must,
  Notice,
  parseAddress,
  pause,
} from '../../common/base/index.ts';
import { systemClock } from '../../common/platform/index.ts';
import { directoryAddress } from '../../host/index.ts';
import { DEFAULT_DIRECTORY } from '../node-options/declarations.ts';
import {
  type ClusterSettings,
  clusterSettingsOf,
  type Environment,
  variablesOf,
} from '../variables/cluster-variables.ts';
import { nodeExtrasOf } from '../variables/node-variables.ts';
import { openConfiguredClient } from './configured-client.ts';
import { DIRECTORY_POLL_MS, startConfiguredNode, takeOverNode } from './configured-node.ts';
import {
  clusterOfClient,
  clusterOfMember,
  log,
  PROBE_MS,
  type ProcessCluster,
} from './process-cluster.ts';

const HOST = '127.0.0.1';

export async function openDevelopmentCluster(environment: Environment): Promise<ProcessCluster> {
  const dir = resolve(DEFAULT_DIRECTORY);
  const { encryptionKey } = nodeExtrasOf(variablesOf(environment), dir);
  const settingsAt = (address: string): ClusterSettings =>
    clusterSettingsOf({ ...environment, QUORATE_DIR: dir, QUORATE_ADDRESS: address });
  const notice = new Notice(systemClock, log);
  for (;;) {
    const stored = await directoryAddress(dir, encryptionKey);
    let cluster = await runNode(settingsAt(await freeAddress(stored)));
    if (stored !== undefined) cluster ??= await followNode(settingsAt(stored), dir, notice);
    if (cluster !== undefined) return { ...cluster, isDevelopment: true };
    // The other process may not have recorded its address yet, or may have just ended.
    notice.log(`waiting for the process that has the development database in ${dir}`);
    await pause(systemClock, DIRECTORY_POLL_MS);
  }
}

/** Returns undefined if another process runs the node. */
async function runNode({ node, variables }: ClusterSettings): Promise<ProcessCluster | undefined> {
  const options = { ...must(node, 'the settings have no node'), moved: true };
  const started = await startConfiguredNode(options, variables);
  if (started === undefined) return undefined;
  log(
    'warn',
    `the development database is in ${options.dir}, at ${options.address}. It is not replicated`,
  );
  return clusterOfMember(started);
}

/** Becomes a client of another process's node. Returns undefined if that does not answer. */
async function followNode(
  settings: ClusterSettings,
  dir: string,
  notice: Notice,
): Promise<ProcessCluster | undefined> {
  const client = openConfiguredClient(settings);
  if ((await client.cluster.leader({ timeoutMs: PROBE_MS }).catch(ignoreFailure)) === undefined) {
    await client.close();
    return undefined;
  }
  // The node keeps its address, since that is where its clients look for it.
  const start = (): Promise<ProcessCluster | undefined> =>
    runNode(settings).catch((error: unknown) => {
      notice.log(`cannot take over the development database: ${messageOf(error)}`);
      return undefined;
    });
  const closing = new AbortController();
  const successor = takeOverNode(dir, start, closing.signal).catch(() => undefined);
  const close = async (): Promise<void> => {
    closing.abort();
    await client.close();
    await (await successor)?.close();
  };
  return { ...clusterOfClient(client), close };
}

/** Returns a loopback address with the port of `preferred`, or with another port if that is taken. */
async function freeAddress(preferred: string | undefined): Promise<string> {
  const wanted = preferred === undefined ? 0 : parseAddress(preferred).port;
  return `${HOST}:${await tryPort(wanted).catch(() => tryPort(0))}`;
}

async function tryPort(wanted: number): Promise<number> {
  const server = createServer((socket) => socket.destroy());
  await once(server.listen({ host: HOST, port: wanted, exclusive: true }), 'listening');
  const { port } = server.address() as AddressInfo;
  await once(server.close(), 'close');
  return port;
}
