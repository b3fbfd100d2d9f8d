import { type Logger, QuorateError, sameAddress, TaskQueue } from '../../common/base/index.ts';
import {
  type Credentials,
  checkAsMember,
  type LiveCredentials,
} from '../../common/platform/index.ts';
import type { HttpPort } from '../http-port.ts';
import type { Measurements } from '../monitoring/measurements.ts';
import type { NodeServerHandle } from '../node-server/node-server-handle.ts';
import { checkCredentialOptions } from '../option-checks/option-rules.ts';
import type { NodeCredentials } from '../options.ts';
import { type CredentialSource, watchCredentials } from './watched-credentials.ts';

/** Everything in a running node that uses or shows its credentials. */
export interface CredentialUsers {
  /** The TLS credentials of the application's thread; undefined = the node runs without TLS. */
  readonly tls: LiveCredentials | undefined;
  /** The option `join`, which stands for the members as long as the node knows none. */
  readonly servers: readonly string[];
  readonly hasTokens: boolean;
  readonly http: Pick<HttpPort, 'setTokens'> | undefined;
  readonly handle: Pick<NodeServerHandle, 'status' | 'updateTls' | 'updateProfile'>;
  readonly measurements: Pick<Measurements, 'updateProfile'>;
  readonly log: Logger;
}

/** Replaces the certificates and HTTP tokens of a running node. */
export class CredentialUpdates {
  readonly #users: CredentialUsers;
  /** A slow check must not let an earlier update overwrite a later one. */
  readonly #updates = new TaskQueue();
  #isClosed = false;

  constructor(users: CredentialUsers) {
    this.#users = users;
  }

  /** See `QuorateNode.updateCredentials`. */
  update(given: NodeCredentials): Promise<void> {
    return this.#updates.run(() => this.#update(given));
  }

  async #update(given: NodeCredentials): Promise<void> {
    const { tls, hasTokens, http, handle, measurements, log } = this.#users;
    if (this.#isClosed) throw new QuorateError('NODE_STOPPED', 'the node is closed');
    checkCredentialOptions(given);
    if (given.tls !== undefined && tls === undefined) throw needsRestart('tls');
    if (given.tokens !== undefined && !hasTokens) throw needsRestart('http.tokens');
    const next = given.tls && tls?.check(given.tls);
    if (tls !== undefined && next !== undefined) await this.#checkWithPeers(tls.current, next);
    // Everything is checked, so from here on the update takes effect as a whole.
    if (given.tokens !== undefined) http?.setTokens(given.tokens);
    if (given.tls !== undefined && next !== undefined) {
      tls?.replace(next);
      const validity = { certificateBeginsAt: next.validFrom, certificateEndsAt: next.validTo };
      measurements.updateProfile(validity);
      await Promise.all([handle.updateTls(given.tls), handle.updateProfile(validity)]);
    }
    log('info', 'the credentials were reloaded', {
      certificateExpires: next && new Date(next.validTo).toISOString(),
      tokens: given.tokens?.length,
    });
  }

  async #checkWithPeers(current: Credentials, next: Credentials): Promise<void> {
    const { handle, servers } = this.#users;
    const { address, members, replica } = await handle.status();
    const known = members.length > 0 ? members.map((member) => member.address) : servers;
    const peers = known.filter((peer) => !sameAddress(peer, address));
    await checkAsMember(current, next, replica === undefined ? address : undefined, peers);
  }

  /** Reloads the credentials whenever their files change, and reports files that cannot be used, until `close`. */
  async watch(sources: readonly CredentialSource[]): Promise<void> {
    const { handle, log } = this.#users;
    await watchCredentials(sources, {
      log,
      apply: (credentials) => this.update(credentials),
      isClosed: () => this.#isClosed,
      report: (credentialsProblem) =>
        handle.updateProfile({ credentialsProblem }).catch(() => undefined),
    });
  }

  close(): void {
    this.#isClosed = true;
  }
}

function needsRestart(option: string): QuorateError {
  return new QuorateError(
    'OPTIONS',
    `the node was started without the option ${option}, so there is nothing to update: restart the node to enable that option`,
  );
}
