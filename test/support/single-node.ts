import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { loadSqlite } from '../../proof/sim/platform.ts';
import { LIMITS, type Limits, silent } from '../../src/common/base/index.ts';
import { NodeRecorder } from '../../src/common/metrics/index.ts';
import {
  localPorts,
  openDisk,
  SystemRandom,
  sha256,
  systemClock,
  TcpNetwork,
} from '../../src/common/platform/index.ts';
import {
  type FromMachine,
  type FromReader,
  Machine,
  Reader,
  type ToMachine,
  type ToReader,
} from '../../src/core/machine/index.ts';
import { FoundDirectory, Node } from '../../src/core/node/index.ts';
import { Server, type ServerOptions } from '../../src/core/server/index.ts';

const SQLITE = loadSqlite();

/** One real node on one thread, with real sockets and a real directory. */
export interface SingleNode {
  readonly node: Node;
  readonly server: Server;
  /** The address on which it listens; `address` is the one that it is known by. */
  readonly listening: string;
  close(): Promise<void>;
}

export async function startSingleNode(
  address: string,
  limits: Partial<Limits> = {},
  dqliteReads: ServerOptions['dqliteReads'] = 'linearizable',
): Promise<SingleNode> {
  const path = mkdtempSync(join(tmpdir(), 'quorate-server-'));
  const network = new TcpNetwork();
  const all = { ...LIMITS, ...limits };
  const [machinePort, machineEnd] = localPorts<ToMachine, FromMachine>();
  const [readerPort, readerEnd] = localPorts<ToReader, FromReader>();
  const shared = { module: SQLITE, clock: systemClock, random: new SystemRandom(), limits: all };
  const machine = new Machine({ ...shared, port: machineEnd });
  const reader = new Reader({ ...shared, port: readerEnd, directory: machine.directory });
  const disk = await openDisk(path, { log: silent });
  const recorder = new NodeRecorder(systemClock);
  const found = await FoundDirectory.read(disk, machinePort, recorder.work);
  const node = await Node.start(
    {
      id: 1n,
      address,
      disk,
      network,
      clock: systemClock,
      random: shared.random,
      logger: silent,
      machine: machinePort,
      recorder,
      readers: [readerPort],
      directory: machine.directory,
      start: 'bootstrap',
      limits,
      electionTimeoutMs: 300,
      heartbeatMs: 50,
      failureDomain: 0n,
    },
    found,
  );
  const server = new Server({
    services: node,
    hash: sha256,
    limits: all,
    dqliteReads,
    logger: silent,
    clock: systemClock,
    acceptRaft: (connection, id, from, rest) => node.acceptRaft(connection, id, from, rest),
  });
  const listener = await network.listen('127.0.0.1:0', (connection) => server.accept(connection));
  while (!node.isLeader()) await new Promise((resolve) => setTimeout(resolve, 5));
  return {
    node,
    server,
    listening: listener.address,
    close: async () => {
      await listener.close();
      server.close();
      await node.stop();
      reader.close();
      machine.close();
      rmSync(path, { recursive: true, force: true });
    },
  };
}
