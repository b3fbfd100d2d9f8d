// Node's own timers, which keep running while a test of the application fakes the global ones. A node would wait for a
// faked timer forever, even after the test has restored the real ones. They are read once, because some libraries also
// replace the functions in Node's modules.
import { performance as realPerformance } from 'node:perf_hooks';
import timers from 'node:timers';
import { runInThisContext } from 'node:vm';

/** Jest gives each test file a copy of `process`, also as the module, and may fake it before any import. */
const realProcess: NodeJS.Process = runInThisContext('process');

export const { clearImmediate, clearInterval, clearTimeout } = timers;
export const { setImmediate, setInterval, setTimeout } = timers;
export const { hrtime, nextTick } = realProcess;
export const performance: typeof realPerformance = realPerformance;
