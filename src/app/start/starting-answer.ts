import { parseWork } from '../../client/index.ts';
import {
  ByteWriter,
  type Clock,
  type Connection,
  type Network,
  utf8,
} from '../../common/base/index.ts';
import { STARTUP_PROGRESS_REQUEST } from '../../common/cluster/index.ts';
import type { WorkProgress } from '../../common/metrics/index.ts';
import {
  type LiveCredentials,
  openNetwork,
  systemClock,
  type TlsOptions,
  type TlsTrust,
} from '../../common/platform/index.ts';

const QUESTION = new ByteWriter(8).u64(STARTUP_PROGRESS_REQUEST).finish();
const ANSWER_BYTES = 64 * 1024;
/** Time limit when asking a node that is still starting for its progress. */
const ANSWER_MS = 1_000;

/** Answers questions about the progress of this node's start, and closes all other connections. */
export function answerWhileStarting(
  connection: Connection,
  asked: Uint8Array,
  work: () => readonly WorkProgress[],
): void {
  if (Buffer.compare(asked, QUESTION) === 0) connection.write(utf8(JSON.stringify(work())));
  // Close gracefully, so that TLS can first tell the peer that its certificate is accepted.
  connection.end();
}

/**
 * Asks a starting node what it is doing. Returns undefined if there is no such answer, as from a node that already
 * serves. Never rejects.
 */
export async function askStarting(
  network: Pick<Network, 'dial'>,
  clock: Clock,
  address: string,
  timeoutMs = ANSWER_MS,
): Promise<readonly WorkProgress[] | undefined> {
  try {
    const connection = await network.dial(address, timeoutMs);
    const text = await new Promise<string>((resolve) => {
      const decoder = new TextDecoder();
      let answer = '';
      const timer = clock.after(timeoutMs, () => resolve(''));
      connection.start({
        data: (bytes) => {
          answer += decoder.decode(bytes, { stream: true });
          if (answer.length > ANSWER_BYTES) connection.destroy();
        },
        close: () => {
          timer.cancel();
          resolve(answer);
        },
      });
      connection.write(QUESTION);
    });
    connection.destroy();
    return parseWork(text);
  } catch {
    return undefined;
  }
}

/** Asks a starting node for its progress, like `askStarting`, but sets up the network itself from `tls`. */
export function startingWork(
  address: string,
  tls: TlsOptions | TlsTrust | LiveCredentials | undefined,
): Promise<readonly WorkProgress[] | undefined> {
  return askStarting(openNetwork(tls), systemClock, address);
}
