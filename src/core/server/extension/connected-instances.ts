import { BoundedCache } from '../../../common/base/index.ts';
import { heartbeatSender } from '../../../common/migration-rules/index.ts';
import type { AnswerSink, Caller } from '../../node/index.ts';
import { requestWithoutLimits, type SessionContext } from '../session-context.ts';

const NO_ANSWER: AnswerSink = { rows: () => undefined, end: () => undefined };

/** The instances that send heartbeats over one connection. Migrations stop waiting for them soon after it closes. */
export class ConnectedInstances {
  readonly #context: SessionContext;
  /** The database of each instance, by its id. */
  readonly #databases: BoundedCache<string, string>;

  constructor(context: SessionContext) {
    this.#context = context;
    this.#databases = new BoundedCache(context.limits.schemaClients);
  }

  /** Call this with each schema request. */
  note(database: string, json: string): void {
    const id = heartbeatSender(json);
    if (id !== undefined) this.#databases.set(id, database);
  }

  /** Reports that the connection has closed. If that fails, the instances count until their lease ends. */
  close(caller: Caller): void {
    const { services } = this.#context;
    for (const [id, database] of this.#databases.entries()) {
      if (!services.isLeader()) break;
      const work = { action: 'schema', json: JSON.stringify({ op: 'disconnected', id }) } as const;
      services.execute(requestWithoutLimits(database, work, 'extension', 'linearizable'), {
        ...NO_ANSWER,
        caller,
      });
    }
    this.#databases.clear();
  }
}
