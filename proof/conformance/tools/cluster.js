// A cluster of processes on loopback, started as a user would.
import { join } from 'node:path';
import { freeAddresses } from '../../../test/support/launch/free-port.js';
import { showErrors, startNodeProcess } from '../../../test/support/launch/program.js';

/**
 * Starts nodes with `quorate start` and further `options`. The first one is the leader. `addresses` are for nodes and
 * our client, `urls` for clients of libSQL.
 */
export async function startCluster(directory, nodes, options) {
  const all = await freeAddresses(2 * nodes);
  const addresses = all.slice(0, nodes);
  const ports = all.slice(nodes);
  const started = [];
  const stop = () => Promise.all(started.map((node) => node.stop('SIGKILL')));
  try {
    for (const [index, address] of addresses.entries()) {
      const place = ['--dir', join(directory, `node-${index + 1}`), '--address', address];
      // The nodes start one after another, so the first cannot wait for the others.
      const peers = ['--peers', addresses.slice(0, index + 1).join(',')];
      const flags = ['--log-level', 'warn', ...place, ...peers, '--http', ports[index], ...options];
      started.push(await startNodeProcess(flags, { onOutput: showErrors }));
    }
  } catch (error) {
    await stop();
    throw error;
  }
  return { addresses, urls: ports.map((port) => `http://${port}`), stop };
}
