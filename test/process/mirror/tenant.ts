import { randomUUID } from 'node:crypto';
import type { Database } from '../../../dist/index.js';
import { eventually } from '../../support/processes/processes.ts';
import type { Cluster } from './cluster.ts';
import type { Instance } from './instance.ts';
import { Mirror, type Rows, type Statement } from './mirror.ts';

/** Runs statements as one transaction, in one of the ways that an application can. */
export type Writer = (statements: readonly Statement[]) => Promise<unknown>;

/** Runs a query in one of the ways that an application can. */
export interface Reader {
  readonly name: string;
  read(database: string, sql: string): Promise<Rows>;
}

/** One customer's database in the cluster, and its mirror. */
export class Tenant {
  readonly name: string;
  mirror = new Mirror();
  /** The number of the last transaction, which that has stored in the table `revision`. */
  revision = 0;
  /** The highest id that a document has had. */
  lastDocument = 0;
  readonly #cluster: Cluster;

  constructor(cluster: Cluster, name: string) {
    this.#cluster = cluster;
    this.name = name;
  }

  get client(): Database {
    return this.#cluster.client(this.name);
  }

  /** Runs one statement outside a transaction, which is always the work of the leader's SQL thread. */
  async execute(statement: Statement): Promise<void> {
    await this.client.execute(...statement, { key: randomUUID() });
    this.mirror.run([statement]);
  }

  /** Commits the statements exactly once, as the next revision. */
  async commit(
    statements: readonly Statement[],
    writer: Writer = (all) => this.client.batch(all),
  ): Promise<void> {
    const all: Statement[] = [
      ['insert into revision values (?)', [++this.revision]],
      ...statements,
    ];
    for (;;) {
      try {
        await writer(all);
        break;
      } catch (error) {
        if ((error as { outcome?: string }).outcome !== 'unknown') throw error;
        if ((await this.client.query(this.#lastRevision)).length > 0) break;
      }
    }
    this.mirror.run(all);
  }

  async compare(reader: Reader, sql: string): Promise<void> {
    const rows = await reader.read(this.name, sql);
    this.mirror.expectSame(rows, sql, `${this.name} on ${reader.name}`);
  }

  /** Waits until an instance's own data has all writes so far, since local reads may be stale. */
  async untilAppliedOn(instance: Instance): Promise<void> {
    await this.commit([]);
    await eventually(`revision ${this.revision} of ${this.name} on ${instance.name}`, async () =>
      (await instance.local(this.name, this.#lastRevision)).at(0),
    );
  }

  get #lastRevision(): string {
    return `select id from revision where id = ${this.revision}`;
  }
}
