// One instance of a service: its node, and the database that all instances share.
import process from 'node:process';
import { startNode } from 'quorate';

const { ADDRESS = '127.0.0.1:9001', PEERS, DATA = 'data/1' } = process.env;

export const node = await startNode({ dir: DATA, address: ADDRESS, peers: PEERS?.split(',') });
await node.ready();
export const db = node.database('app');

for (const signal of ['SIGINT', 'SIGTERM']) {
  process.once(signal, () => node.close().then(() => process.exit()));
}
