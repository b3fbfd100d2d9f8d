import { randomInt } from 'node:crypto';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { SeededRandom } from '../../../src/common/base/index.ts';
import { closedLoop, openLoop } from '../closed-loop.ts';
import type { Access, Answer, Load } from '../order.ts';
import type { Driver } from './driver.ts';
import { Northwind } from './northwind.ts';
import { Tpcc } from './tpcc.ts';
import { TPCC_SIZE } from './tpcc-tables.ts';
import type { StandardWork } from './workloads.ts';

/** One instance of the application that runs the standard workloads, on any kind of database. */
export class StandardApplication {
  readonly #open: (access: Access) => Driver;
  /** Kept from one load to the next, as an application keeps its connections and prepared queries. */
  readonly #opened: Record<StandardWork, Map<string, Northwind | Tpcc>> = {
    northwind: new Map(),
    tpcc: new Map(),
  };

  constructor(open: (access: Access) => Driver) {
    this.#open = open;
  }

  async load(work: StandardWork, load: Load): Promise<Answer> {
    const workload = this.#workload(work, load);
    const { writesPerSecond, firstClient = 0 } = load;
    const clients = closedLoop(load, async (client) => {
      // A server's requests arrive through the event loop. Without that, one client could keep all others waiting.
      await nextTurn();
      await workload.operate(client);
    });
    const isWriter =
      workload instanceof Northwind && writesPerSecond !== undefined && firstClient === 0;
    const writes = isWriter ? openLoop(load, writesPerSecond, () => workload.write()) : undefined;
    const [figures] = await Promise.all([clients, writes]);
    return { answer: 'figures', figures };
  }

  async evidence(work: StandardWork, access: Access): Promise<Answer> {
    const workload = this.#workload(work, access);
    const all = [...this.#opened[work].values()];
    return {
      answer: 'evidence',
      acknowledged: all.reduce((sum, { acknowledged }) => sum + acknowledged, 0),
      answers: workload instanceof Northwind ? await workload.sampleAnswers() : {},
    };
  }

  #workload(work: StandardWork, access: Access): Northwind | Tpcc {
    const key = `${access.consistency} ${access.concurrent} ${access.remote}`;
    let workload = this.#opened[work].get(key);
    if (workload === undefined) {
      const driver = this.#open(access);
      const random = new SeededRandom(randomInt(2 ** 31));
      workload =
        work === 'tpcc' ? new Tpcc(driver, random, TPCC_SIZE) : new Northwind(driver, random);
      this.#opened[work].set(key, workload);
    }
    return workload;
  }
}
