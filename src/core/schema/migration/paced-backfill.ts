import type { Clock, Value } from '../../../common/base/index.ts';
import {
  type BatchSpecification,
  ONLINE_BATCH_MS,
  stallLimit,
} from '../../../common/migration-rules/index.ts';
import { quoteIdentifier } from '../../../common/sql/index.ts';
import type { InternalSql } from '../../engine/index.ts';
import type { MigrationContext } from './context.ts';
import { outrun, Pace, RAISE_STALL_MS } from './pace.ts';
import { applyBatch } from './schema-transaction.ts';

type Request = MigrationContext['request'] & {
  readonly batch: BatchSpecification;
  readonly stallMs?: number | undefined;
};

/**
 * Keeps a backfill or a column change from following writers for ever. While it is behind them, one transaction does as
 * many of its batches as `Pace` asks for. A pass over the rows that were there before is never hurried.
 */
export class PacedBackfill {
  readonly #clock: Pick<Clock, 'now'>;
  readonly #pace = new Pace();
  /** The highest key after the last transaction, and how many more rows were added than passed since it fell behind. */
  #tail: { readonly key: Value; readonly backlog: number } | undefined;

  constructor(clock: Pick<Clock, 'now'>) {
    this.#clock = clock;
  }

  /**
   * Does the work of one transaction, and returns the answer to the client. No batch is added after `limitPages` are
   * written. Throws GivenUp.
   */
  step(context: MigrationContext, request: Request, limitPages: number) {
    const { sql } = context.store;
    const scale = this.#pace.nextScale(stallLimit(request));
    const endsAt = this.#clock.now() + scale * ONLINE_BATCH_MS;
    let rows = 0;
    for (let batches = 1; ; batches++) {
      const { lag, ...report } = applyBatch(context, request.batch);
      if (lag === undefined) {
        this.#pace.noteCaughtUp();
        this.#tail = undefined;
        return report;
      }
      rows += lag.passed;
      const isFull = scale > 1 && sql.connection.flush() >= limitPages;
      if (!isFull && batches < scale && this.#clock.now() < endsAt) continue;
      const backlog = lag.left ?? this.#followTail(sql, request.batch, rows);
      const race = this.#pace.noteBehind(rows, backlog, this.#clock.now());
      if (race === undefined) return { ...report, scale };
      // A column change has neither option.
      const remedies =
        isFull || lag.left !== undefined ? [] : [RAISE_STALL_MS, 'lower its pauseMs if it has one'];
      throw outrun(context.entry.name, { tables: [request.batch.table], race, remedies });
    }
  }

  /** Returns the backlog of a backfill that follows inserts. Counting all rows ahead of it would take too long. */
  #followTail(sql: InternalSql, { table, key }: BatchSpecification, passed: number): number {
    const [from, column] = [quoteIdentifier(table), quoteIdentifier(key)];
    const [[highest]] = sql.rows(`select max(${column}) from ${from}`);
    const tail = this.#tail ?? { key: highest, backlog: 0 };
    const added = sql.count(`select count(*) from ${from} where ${column} > ?1`, tail.key);
    this.#tail = { key: highest, backlog: tail.backlog + added - passed };
    return this.#tail.backlog;
  }
}
