// Gives up a connection as a client does whose write is stuck in it. Arguments: the address, and TLS options as JSON.
import process from 'node:process';
import { setTimeout } from 'node:timers/promises';
import { openNetwork } from '../../dist/common/platform/tls/tls.js';

const [address, tls] = process.argv.slice(2);
const connection = await openNetwork(JSON.parse(tls) ?? undefined).dial(address, 60_000);
connection.start({
  data: async () => {
    // More than the operating system takes while the other end does not read.
    connection.write(new Uint8Array(20_000_000));
    await setTimeout(200);
    connection.discardUnsent();
    connection.destroy(new Error('stalled'));
  },
  close: (reason) => console.log(reason?.message),
});
connection.write(Uint8Array.of(1));
