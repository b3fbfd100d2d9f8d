import type { Client, Database } from '../../../src/client/index.ts';
import { messageOf } from '../../../src/common/base/index.ts';
import { systemClock } from '../../../src/common/platform/index.ts';
import {
  askMembers,
  assessCluster,
  type ClusterHealth,
  withLeaderContacts,
} from '../../../src/health/index.ts';
import type { Fleet } from '../cluster/fleet.ts';
import type { Machine } from '../cluster/machine.ts';

export const DATABASE = 'signals';
export const TABLE = 'CREATE TABLE item (id INTEGER PRIMARY KEY, body)';
const READ = 'SELECT max(id) FROM item';
const WRITE = 'REPLACE INTO item VALUES (-1, random())';
/** Time limit for a health check. */
const CHECK_MS = 3_000;
/** A read or a write has failed if it takes longer. */
const CALL_MS = 8_000;

/** What the product says about itself at one moment. */
export interface Signals {
  readonly status: ClusterHealth;
  /** The machines whose `/serving` and `/readyz` give 200. */
  readonly serving: readonly Machine[];
  readonly ready: readonly Machine[];
}

export function signalsText({ status, serving, ready }: Signals): string {
  const names = (machines: readonly Machine[]): string =>
    machines.map(({ name }) => name).join(' ') || 'none';
  const problems = status.members.flatMap(({ address, problem }) =>
    problem === undefined ? [] : `${address} ${problem}`,
  );
  return [
    `status: ${status.summary}`,
    `/serving: ${names(serving)}`,
    `/readyz: ${names(ready)}`,
    ...problems,
  ].join(' | ');
}

/** Reads the signals as an operator does, and tries what they promise. Each attempt resolves to its error, or to ''. */
export class Observer {
  readonly #fleet: Fleet;
  readonly #client: Client;
  readonly #database: Database;

  constructor(fleet: Fleet, client: Client) {
    this.#fleet = fleet;
    this.#client = client;
    this.#database = client.database(DATABASE);
  }

  async signals(): Promise<Signals> {
    // `quorate status` prints this verdict. The proxies would refuse the command itself, as an unknown caller.
    const { cluster } = this.#client;
    const asking = askMembers(cluster, this.#fleet.addresses, async () => undefined).then(
      (replies) => withLeaderContacts(cluster, replies, systemClock),
    );
    const [replies, serving, ready] = await Promise.all([
      asking,
      this.#passing('/serving'),
      this.#passing('/readyz'),
    ]);
    return { status: assessCluster(replies), serving, ready };
  }

  read(): Promise<string> {
    return this.#execute(READ);
  }

  write(): Promise<string> {
    return this.#execute(WRITE);
  }

  /** Runs a query in the process of one node. */
  async queryOn(machine: Machine): Promise<string> {
    const body = JSON.stringify({ statements: [READ] });
    try {
      const { text } = await machine.request(`/${DATABASE}/`, CALL_MS, body);
      return JSON.parse(text)[0]?.results?.rows.length === 1 ? '' : text;
    } catch (error) {
      return messageOf(error);
    }
  }

  #execute(sql: string): Promise<string> {
    return this.#database.execute(sql, [], { timeoutMs: CALL_MS }).then(() => '', messageOf);
  }

  async #passing(path: string): Promise<readonly Machine[]> {
    const passes = async (machine: Machine): Promise<boolean> =>
      (await machine.request(path, CHECK_MS)).status === 200;
    const { machines } = this.#fleet;
    const results = await Promise.all(
      machines.map((machine) => passes(machine).catch(() => false)),
    );
    return machines.filter((_, i) => results[i]);
  }
}
