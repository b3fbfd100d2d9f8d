import { Server } from 'node:net';
import type { Clock } from '../../common/base/index.ts';
import { hasOpened } from '../bridge/index.ts';
import { wrap } from './intercept-function.ts';

const SERVING_MS = 30_000;

/** Warns once if the process serves for a while without a replicated database, whatever it uses in its place. */
export function watchServers(clock: Clock, warn: (message: string) => void): void {
  let hasWarned = false;
  wrap<unknown[], Server>(Server.prototype, 'listen', (listen, ...args) => {
    const server = listen(...args);
    clock.after(SERVING_MS, () => {
      if (hasWarned || hasOpened() || !server.listening) return;
      hasWarned = true;
      warn(
        `this process has served for ${SERVING_MS / 1000} s, but has opened no database of the cluster. IF IT HAS WRITTEN DATA, THAT IS NOT REPLICATED. Check that quorate/register replaces its SQLite driver, that a bundler treats the driver as external, and that QUORATE_FILES includes its file`,
      );
    });
    return server;
  });
}
