import { connect, type Socket } from 'node:net';
import { connect as connectTls, createSecureContext } from 'node:tls';
import { parentPort, workerData } from 'node:worker_threads';
import { type Client, createClient } from '../../../src/client/index.ts';
import { QuorateError } from '../../../src/common/base/index.ts';
import { SystemRandom, systemClock } from '../../../src/common/platform/index.ts';
import { clientOptions } from '../../../test/support/launch/settings.js';
import { PlainClient } from '../../sim/index.ts';
import { CONNECTIONS_PER_ADDRESS } from '../cluster/machine.ts';
import { DirectNetwork, targetOf } from '../links/proxy.ts';
import { pause } from '../waiting.ts';
import type { BadClientsStart, Deed, Habit } from './bad-clients.ts';

const { places, settings, database } = workerData as BadClientsStart;
const { tls } = clientOptions(settings);
/** Parsing the certificates for each of the hoarder's connections would hold up the other bad clients. */
const secureContext = tls && createSecureContext(tls);

const ENDLESS = 'WITH RECURSIVE n(x) AS (SELECT 1 UNION ALL SELECT x + 1 FROM n)';
/** Far beyond the limits of the nodes, so that only a node ends what these clients have begun. */
const PATIENCE_MS = 3_600_000;
const RETRY_MS = 1_000;
const MEBIBYTE = 1 << 20;

/** More connections than one address may have. This client has an address of its own, as another machine would. */
const HOARD = CONNECTIONS_PER_ADDRESS + 10;
const HOARDER = '127.0.3.1';
const DIALS_AT_ONCE = 50;
const PLAIN_HELLO = Uint8Array.of(1, 0, 0, 0, 0, 0, 0, 0);

/** As many as a node has reader threads. */
const ENDLESS_READS = 2;
/** More than the number of requests that one connection may have in flight. */
const STREAMS = 300;
const STREAMS_HELD_MS = 15_000;
const LARGE_BYTES = 16 * MEBIBYTE;
const TOO_LARGE_BYTES = 70 * MEBIBYTE;
const LARGE_EVERY_MS = 2_000;
const FORGET_EVERY_MS = 8_000;

const network = new DirectNetwork((address) => {
  const place = places.find((candidate) => candidate.address === address);
  if (place === undefined) throw new Error(`no machine has the address ${address}`);
  return { target: targetOf(place.bind) };
}, tls);

function newClient(): Client {
  return createClient({
    network,
    clock: systemClock,
    random: new SystemRandom(),
    servers: places.map(({ address }) => address),
  });
}

type Tell = (result: string) => void;

/** Repeats a behaviour, whatever the answer is. */
async function repeat(habit: Habit, run: (tell: Tell) => Promise<void>): Promise<never> {
  const tell: Tell = (result) => parentPort?.postMessage({ habit, result } satisfies Deed);
  for (;;) {
    try {
      await run(tell);
    } catch (error) {
      // An error that the product does not report is a defect of the harness, and ends the thread.
      if (!(error instanceof QuorateError)) throw error;
      tell(error.code);
    }
    await pause(RETRY_MS);
  }
}

function dialAsHoarder(address: string): Socket {
  const route = { ...targetOf(address), localAddress: HOARDER };
  return tls === undefined
    ? connect(route)
    : connectTls({ ...route, secureContext, servername: 'localhost' });
}

/** Holds as many idle connections to each node as it gets, like a leaking pool. */
function hoard(): Promise<never> {
  const held = places.map(() => new Set<Socket>());
  return repeat('idle connections', async (tell) => {
    for (const [i, { bind }] of places.entries()) {
      const sockets = held[i];
      for (let n = 0; sockets !== undefined && n < DIALS_AT_ONCE && sockets.size < HOARD; n++) {
        const socket = dialAsHoarder(bind);
        sockets.add(socket);
        socket.on(tls === undefined ? 'connect' : 'secureConnect', () => tell('opened'));
        socket.on('error', () => undefined);
        socket.on('close', () => sockets.delete(socket));
        socket.resume().write(PLAIN_HELLO);
      }
    }
  });
}

/** In plain dqlite only the node limits a statement. */
async function writeEndlessly(): Promise<never> {
  const client = newClient().database('endless');
  await repeatUntilDone(() => client.execute('CREATE TABLE IF NOT EXISTS t (a)'));
  let next = 0;
  return repeat('endless write', async (tell) => {
    const address = places[next++ % places.length]?.address ?? '';
    const session = await PlainClient.open(network, address, 'endless', systemClock);
    if (session === undefined) return;
    tell('begun');
    tell(await session.execute(`INSERT INTO t ${ENDLESS} SELECT count(*) FROM n`, PATIENCE_MS));
    session.close();
  });
}

function readEndlessly(): Promise<never> {
  const client = newClient().database(database, { readFrom: 'leader', timeoutMs: PATIENCE_MS });
  return repeat('endless reads', async (tell) => {
    tell('begun');
    await client.execute(`${ENDLESS} SELECT count(*) FROM n`);
  });
}

/** Takes one row of each stream and comes back much later. */
function neglectStreams(): Promise<never> {
  const client = newClient().database(database);
  return repeat('streams that nobody reads', async (tell) => {
    const streams = Array.from({ length: STREAMS }, () =>
      client.stream(`${ENDLESS} SELECT x, printf('%0500d', x) FROM n`),
    );
    for (const stream of streams) {
      stream.next().then(
        () => tell('begun'),
        (error: unknown) => tell(error instanceof QuorateError ? error.code : String(error)),
      );
    }
    await pause(STREAMS_HELD_MS);
    await Promise.allSettled(streams.map((stream) => stream.return?.()));
  });
}

async function writeLargeValues(): Promise<never> {
  const client = newClient().database('large');
  await repeatUntilDone(() => client.execute('CREATE TABLE IF NOT EXISTS t (id PRIMARY KEY, v)'));
  const large = new Uint8Array(LARGE_BYTES).fill(7);
  const tooLarge = new Uint8Array(TOO_LARGE_BYTES);
  let n = 0;
  return repeat('large values', async (tell) => {
    const value = n++ % 4 === 3 ? tooLarge : large;
    await client.execute('INSERT OR REPLACE INTO t VALUES (1, ?)', [value]);
    tell('written');
    await pause(LARGE_EVERY_MS);
  });
}

/** Begins a transaction every few seconds and never ends it. */
async function forgetTransactions(): Promise<never> {
  const own = newClient().database('forgotten');
  const usual = newClient().database(database);
  await repeatUntilDone(() => own.execute('CREATE TABLE IF NOT EXISTS t (a)'));
  return repeat('forgotten transactions', async (tell) => {
    const writing = await own.transaction('write');
    await writing.execute('INSERT INTO t VALUES (1)');
    const reading = await usual.transaction('read');
    await reading.execute('SELECT count(*) FROM pulse');
    tell('begun');
    await pause(FORGET_EVERY_MS);
  });
}

async function repeatUntilDone(attempt: () => Promise<unknown>): Promise<void> {
  for (;;) {
    try {
      await attempt();
      return;
    } catch (error) {
      if (!(error instanceof QuorateError)) throw error;
      await pause(RETRY_MS);
    }
  }
}

await Promise.all([
  hoard(),
  writeEndlessly(),
  ...Array.from({ length: ENDLESS_READS }, readEndlessly),
  neglectStreams(),
  writeLargeValues(),
  forgetTransactions(),
]);
