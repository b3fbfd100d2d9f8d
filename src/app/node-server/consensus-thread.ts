import { type MessagePort, parentPort, workerData } from 'node:worker_threads';
import { type LogIndex, must, withResolvers } from '../../common/base/index.ts';
import type { NodeReport } from '../../common/metrics/index.ts';
import type {
  LogPiece,
  NodeEvent,
  NodeStatus,
  ProgramReport,
  ReadQuestion,
} from '../../core/node/index.ts';
import { keepCurrent, SharedFreshness } from '../in-process/shared-freshness.ts';
import { recordingLogger } from '../logging.ts';
import type { LogRecord } from '../options.ts';
import type { Identity } from '../start/identity.ts';
import { PipeConnection } from '../threads/pipe.ts';
import { spawnSqlThreads } from '../threads/sql-threads.ts';
import { type NodeServerOptions, startNodeServer } from './node-server.ts';

/** What the thread is started with. */
export interface ConsensusThreadData {
  readonly options: NodeServerOptions;
  /** For the SQL thread, which tells the host on it of slabs and stores. */
  readonly hostDirectory: MessagePort;
  /** Memory of the `SharedFreshness`. */
  readonly freshness: SharedArrayBuffer;
}

/**
 * What the host can call on this thread, each with the types of its argument and answer. All calls wait until the node
 * has started, and fail if it does not start.
 */
export interface ConsensusCalls {
  readonly identity: [argument: undefined, answer: Identity];
  /** See `NodeServer.joined`. */
  readonly joined: [undefined, [code: string, message: string] | undefined];
  readonly accept: [MessagePort, undefined];
  readonly status: [undefined, NodeStatus];
  readonly report: [undefined, NodeReport];
  readonly readLog: [after: number | undefined, LogPiece | undefined];
  readonly confirm: [ReadQuestion, LogIndex | undefined];
  readonly tell: [ProgramReport, undefined];
  readonly close: [handover: boolean, undefined];
}

type Argument<K extends keyof ConsensusCalls> = ConsensusCalls[K][0];
type Answer<K extends keyof ConsensusCalls> = ConsensusCalls[K][1];
type Functions = {
  readonly [K in keyof ConsensusCalls]: (argument: Argument<K>) => Answer<K> | Promise<Answer<K>>;
};

/** host → consensus thread. */
export interface ToNodeServer {
  readonly request: number;
  readonly call: keyof ConsensusCalls;
  readonly argument: Argument<keyof ConsensusCalls>;
}

/** consensus thread → host. */
export type FromNodeServer =
  | { readonly kind: 'event'; readonly event: NodeEvent }
  | { readonly kind: 'log'; readonly record: LogRecord }
  | { readonly kind: 'answer'; readonly request: number; readonly answer: unknown }
  | { readonly kind: 'failure'; readonly request: number; readonly error: PlainError };

/** An error as it crosses threads: structured clone would drop its class and code. */
export interface PlainError {
  readonly code: string | undefined;
  readonly message: string;
}

/** After one thread of the node has died, the others have this long to stop, in ms. */
const STOP_MS = 2_000;

const host = must(parentPort, 'not a worker thread');
const post = (message: FromNodeServer, transfer: ArrayBuffer[] = []): void =>
  host.postMessage(message, transfer);
const fail = (error: Error): void =>
  post({ kind: 'event', event: { kind: 'stopped', reason: error.message } });

async function start(data: ConsensusThreadData): Promise<Functions> {
  const { options, hostDirectory, freshness } = data;
  const death = withResolvers<never>();
  const starting = startNodeServer(
    options,
    (limits) => spawnSqlThreads(hostDirectory, limits, options, death.reject),
    recordingLogger((record) => post({ kind: 'log', record })),
    (event) => post({ kind: 'event', event }),
  );
  // Without its SQL a leader would go on sending heartbeats and answer nobody: it must make way for another one.
  death.promise.catch((error: Error) => {
    fail(error);
    const exit = (): void => process.exit(1);
    setTimeout(exit, STOP_MS);
    starting.then((server) => server.close(false)).then(exit, exit);
  });
  const server = await Promise.race([starting, death.promise]);
  const { node, id, address } = server;
  keepCurrent(new SharedFreshness(freshness), node);
  return {
    identity: () => ({ id, address }),
    joined: async () => {
      const refusal = await server.joined;
      return refusal && [refusal.code, refusal.message];
    },
    accept: (port) => {
      server.accept(new PipeConnection(port));
    },
    status: () => node.status(),
    report: () => node.report(),
    readLog: (after) => node.readLog(after),
    confirm: (question) => new Promise((done) => node.confirm(question, done)),
    tell: (report) => {
      server.tell(report);
    },
    close: async (handover) => {
      await server.close(handover).catch(fail);
    },
  };
}

function plainError(error: unknown): PlainError {
  if (!(error instanceof Error)) return { code: undefined, message: String(error) };
  const { name, message } = error;
  // An error from another thread has lost its class.
  const isOurs = name === 'QuorateError' && 'code' in error;
  return { code: isOurs ? String(error.code) : undefined, message };
}

async function run<K extends keyof ConsensusCalls>(
  call: K,
  argument: Argument<K>,
): Promise<Answer<K>> {
  const functions = await started;
  return await functions[call](argument);
}

const started = start(workerData as ConsensusThreadData);
// The host learns the reason of a failure as the answer to its first call.
started.catch(() => undefined);
host.on('message', ({ request, call, argument }: ToNodeServer) => {
  run(call, argument).then(
    (answer) => {
      const isLog = typeof answer === 'object' && 'bytes' in answer;
      post({ kind: 'answer', request, answer }, isLog ? [answer.bytes.buffer] : []);
    },
    (error: unknown) => post({ kind: 'failure', request, error: plainError(error) }),
  );
});
