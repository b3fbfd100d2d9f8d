// A lock that protects a service outside the database: here, a door that only one caller at a time may open.
import { setTimeout as sleep } from 'node:timers/promises';
import { db, node } from './node.mjs';

/** Stands in for the external service. It refuses a fencing token that is lower than one it has already seen. */
class Door {
  #highest = 0;
  async use(who, token, signal) {
    if (token < this.#highest) throw new Error(`${who} comes too late`);
    this.#highest = token;
    await sleep(50, undefined, { signal });
    console.log(`${who} was at the door with token ${token}`);
  }
}

const door = new Door();
await Promise.all(
  ['Ada', 'Grace', 'Joan'].map((who) =>
    db.lock('door', { timeoutMs: 10_000 }, (lock) => door.use(who, lock.token, lock.signal)),
  ),
);

// A holder that stalled while others used the door has an outdated token, so the door itself refuses it.
await door.use('a sleeper', 0).catch((error) => console.log(error.message));
await node.close();
