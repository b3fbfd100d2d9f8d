import type { Database } from '../../../dist/index.js';
import { must } from '../../../src/common/base/index.ts';
import type { SeededCluster } from './seeded-cluster.ts';

/** Copies of one database that are made in advance, so that one restart serves many tests. */
export class DatabaseStock {
  readonly #cluster: SeededCluster;
  readonly #size: number;
  readonly #fillOriginal: (database: Database) => Promise<unknown>;
  readonly #unused: string[] = [];
  #made = 0;

  /** `size` copies are made at a time. */
  constructor(
    cluster: SeededCluster,
    size: number,
    fillOriginal: (database: Database) => Promise<unknown>,
  ) {
    this.#cluster = cluster;
    this.#size = size;
    this.#fillOriginal = fillOriginal;
  }

  /** Makes further copies. It also starts the cluster, if that is not running. */
  replenish(): Promise<void> {
    return this.#cluster.prepare(async () => {
      const original = this.#cluster.member.database('original');
      if (this.#made === 0) await this.#fillOriginal(original);
      for (let i = 0; i < this.#size; i++) {
        const { database } = await original.copyTo(`copy-${++this.#made}`);
        this.#unused.push(database);
      }
    });
  }

  /** Returns the name of an unused copy. It may restart the cluster, so open handles only afterwards. */
  async take(): Promise<string> {
    if (this.#unused.length === 0) await this.replenish();
    return must(this.#unused.shift());
  }
}
