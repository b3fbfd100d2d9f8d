// An instance that takes the write lock, and then freezes or blocks its application's thread. It reports how that ends.
import { startNode } from '../../../dist/index.js';

/** Longer than a node may be silent. */
const BUSY_MS = 2_500;

const [options, fault] = process.argv.slice(2);
const node = await startNode({ ...JSON.parse(options), log: () => undefined });
await node.ready({ local: true });
const tx = await node.database('app').transaction('write', { idleMs: 60_000 });
await tx.execute("INSERT INTO t VALUES ('holder')");
await new Promise((resolve) => process.send('holding', resolve));
if (fault === 'frozen') process.kill(process.pid, 'SIGSTOP');
else Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, BUSY_MS);
try {
  await tx.commit();
  process.send('committed');
} catch (error) {
  process.send(`${error.code} ${error.outcome}`);
}
