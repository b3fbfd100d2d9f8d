import { LiveCredentials } from '../../common/platform/index.ts';
import { type ClientSettings, type ClusterClient, openClient } from '../cluster-client.ts';
import { watchCredentials } from '../credentials/watched-credentials.ts';
import { loggerFor } from '../logging.ts';
import { certificateSource } from '../variables/certificate-files.ts';
import type { ClusterSettings } from '../variables/cluster-variables.ts';
import { logSinkOf } from '../variables/node-variables.ts';
import { toNodeOf } from './directory-node.ts';

/** Opens the client that the variables describe. It reloads its certificates when their files change. */
export function openConfiguredClient(
  { servers, tls, token, variables, development }: ClusterSettings,
  given: Pick<ClientSettings, 'log' | 'keepsAlive'> = {},
): ClusterClient {
  const route: ClientSettings['route'] =
    development && ((network) => toNodeOf(development, network));
  const options = { ...given, route, log: logSinkOf(variables) ?? given.log };
  if (tls === undefined) return openClient({ ...options, servers });
  const credentials = new LiveCredentials(tls);
  const client = openClient({ ...options, servers, tls, token, credentials });
  let isClosed = false;
  void watchCredentials([certificateSource(variables, tls)], {
    apply: async (next) => credentials.replace(credentials.check(next.tls)),
    isClosed: () => isClosed,
    log: loggerFor(options.log),
  });
  const close = (): Promise<void> => {
    isClosed = true;
    return client.close();
  };
  return { ...client, close };
}
