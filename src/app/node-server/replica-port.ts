import {
  type Clock,
  codeOf,
  type Listener,
  type Logger,
  messageOf,
  type Network,
  type Timer,
} from '../../common/base/index.ts';
import { listen } from '../start/listen.ts';

const RETRY_MS = 1_000;

/**
 * Opens the port of a replica, which only other processes' clients need. If this host cannot listen
 * at `address`, as while a new pod's name does not resolve, the replica starts anyway, and keeps trying in the background.
 * Throws QuorateError: ADDRESS_IN_USE, BAD_ADDRESS.
 */
export async function listenAsReplica(
  { network, clock }: { readonly network: Pick<Network, 'listen'>; readonly clock: Clock },
  address: string,
  accept: Parameters<Network['listen']>[1],
  log: Logger,
): Promise<Listener> {
  try {
    return await listen(network, address, accept);
  } catch (error) {
    if (codeOf(error) !== 'CANNOT_LISTEN') throw error;
    log('warn', `this replica runs without a port for now: ${messageOf(error)}`);
  }
  let listener: Listener | undefined;
  let isClosed = false;
  const retry = async (): Promise<void> => {
    listener = await network.listen(address, accept).catch(() => undefined);
    if (isClosed) await listener?.close();
    else if (listener === undefined) timer = retryLater();
    else log('info', `this replica now listens on ${listener.address}`);
  };
  const retryLater = (): Timer => clock.after(RETRY_MS, () => void retry());
  let timer = retryLater();
  return {
    address,
    close: async () => {
      isClosed = true;
      timer.cancel();
      await listener?.close();
    },
  };
}
