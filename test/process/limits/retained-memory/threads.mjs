// Measures what every thread of this process retains. The inspector reaches threads that offer no such message.
import { Session } from 'node:inspector';
import { runInThisContext } from 'node:vm';

/** The second collection waits for the first one to free its buffers. */
const MEASURE = '(gc(), gc(), process.memoryUsage())';

const session = new Session();
const workers = new Map();
const waiting = new Map();
session.connect();
session.on('NodeWorker.attachedToWorker', ({ params: { sessionId, workerInfo } }) => {
  workers.set(sessionId, `${workerInfo.title} ${workerInfo.url.split('/').at(-1)}`);
});
session.on('NodeWorker.detachedFromWorker', ({ params: { sessionId } }) => {
  workers.delete(sessionId);
  waiting.get(sessionId)?.({ heapUsed: 0, arrayBuffers: 0 });
});
session.on('NodeWorker.receivedMessageFromWorker', ({ params: { sessionId, message } }) => {
  waiting.get(sessionId)(JSON.parse(message).result.result.value);
});
session.post('NodeWorker.enable', { waitForDebuggerOnStart: false });

function usageOf(sessionId) {
  const params = { expression: MEASURE, returnByValue: true };
  const message = JSON.stringify({ id: 1, method: 'Runtime.evaluate', params });
  return new Promise((resolve) => {
    waiting.set(sessionId, resolve);
    session.post('NodeWorker.sendMessageToWorker', { sessionId, message });
  });
}

/** Returns the `process.memoryUsage()` of each thread after a garbage collection, by the thread's name. */
export async function retainedByThreads() {
  const usages = { main: runInThisContext(MEASURE) };
  for (const [sessionId, name] of workers) usages[name] = await usageOf(sessionId);
  return usages;
}
