import type { Database, Row, Transaction } from '../../../src/client/index.ts';
import { randomBelow } from '../../../src/common/base/index.ts';
import {
  checkListAppend,
  type ListTransaction,
  type Outcome,
  type Step,
} from '../checkers/index.ts';
import { outcomeOf, refuse } from './expected-errors.ts';
import { drawMode, drawWayIn } from './ways-in.ts';
import { type Actor, type Statements, span, type TransactionalWorkload } from './workload.ts';

const KEYS = 4;
/** A list with this many values is full, and another key replaces it. */
const LONGEST = 24;
const READ = 'SELECT v FROM list WHERE id = ?';
const APPEND = 'INSERT INTO list VALUES (?, ?) ON CONFLICT DO UPDATE SET v = v || excluded.v';

type Planned = { readonly kind: 'read' | 'append'; readonly key: number; readonly value: number };

/** Transactions append unique values to a few lists and read them. The lists prove strict serialisability. */
export class Lists implements TransactionalWorkload {
  readonly name = 'lists';
  readonly tables = 'CREATE TABLE IF NOT EXISTS list (id INTEGER PRIMARY KEY, v TEXT);';
  readonly #history: ListTransaction[] = [];
  readonly #slots = Array.from({ length: KEYS }, (_, key) => ({ key, values: 0 }));
  #lastKey = KEYS - 1;

  get acknowledged(): number {
    return this.#history.filter(({ outcome, steps }) => {
      return outcome === 'ok' && steps.some(({ kind }) => kind === 'append');
    }).length;
  }

  async step(actor: Actor): Promise<void> {
    const draw = actor.random.float();
    if (draw < 0.35) await this.#batch(actor, this.#plan(actor, 0.6), 'write');
    else if (draw < 0.6) await this.#batch(actor, this.#plan(actor, 0), 'read');
    else await this.#interactive(actor, this.#plan(actor, 0.5));
  }

  #plan({ random }: Actor, appends: number): Planned[] {
    return Array.from({ length: 1 + randomBelow(random, 4) }, (): Planned => {
      const slot = this.#slots[randomBelow(random, KEYS)];
      if (random.float() >= appends) return { kind: 'read', key: slot.key, value: 0 };
      if (slot.values === LONGEST) {
        slot.key = ++this.#lastKey;
        slot.values = 0;
      }
      return { kind: 'append', key: slot.key, value: ++slot.values };
    });
  }

  async #batch(actor: Actor, plan: readonly Planned[], mode: 'write' | 'read'): Promise<void> {
    const invokedAt = actor.now();
    const statements = plan.map(statement);
    try {
      const { handle, options } = await drawWayIn(actor);
      const isAnywhere = mode === 'read' && handle === actor.database && actor.random.float() < 0.7;
      const readFrom = isAnywhere ? 'any' : undefined;
      const results = await handle.batch(statements, mode, { ...options, readFrom });
      const steps = plan.map((step, i) => answered(step, results[i].rows[0]));
      this.#history.push({ ...span(actor, invokedAt, 'ok'), steps });
    } catch (error) {
      const steps = plan.filter(({ kind }) => kind === 'append').map((step) => answered(step));
      this.#history.push({ ...span(actor, invokedAt, outcomeOf(error)), steps });
    }
  }

  async #interactive(actor: Actor, plan: readonly Planned[]): Promise<void> {
    const invokedAt = actor.now();
    const steps: Step[] = [];
    let outcome: Outcome = 'failed';
    let committing = false;
    try {
      const mode = drawMode(actor, actor.random.float() < 0.5 ? 'write' : 'deferred');
      const { handle, options } = await drawWayIn(actor);
      const transaction = await handle.transaction(mode, options);
      try {
        if (actor.random.float() < 0.3) steps.push(...(await runTogether(transaction, plan)));
        else {
          for (const step of plan) {
            steps.push(await run(transaction, step));
            if (actor.random.float() < 0.1) await actor.pause();
          }
        }
        committing = true;
        await transaction.commit();
        outcome = 'ok';
      } finally {
        transaction.close();
      }
    } catch (error) {
      outcome = outcomeOf(error, committing);
    }
    this.#history.push({ ...span(actor, invokedAt, outcome), steps });
  }

  part(actor: Actor): ReturnType<TransactionalWorkload['part']> {
    const invokedAt = actor.now();
    const plan = this.#plan(actor, 0.5);
    const steps: Step[] = [];
    return {
      run: async (transaction) => {
        for (const step of plan) steps.push(await run(transaction, step));
      },
      end: (outcome, isConfirmed) => {
        const appends = steps.filter(({ kind }) => kind === 'append');
        this.#history.push({
          ...span(actor, invokedAt, outcome),
          steps: outcome === 'ok' ? steps : appends,
        });
        if (outcome === 'ok' || !isConfirmed) return;
        // After a confirmed rollback, what it has read of other lists counts as a transaction of its own.
        const reads = steps.filter(({ key }) => !appends.some((append) => append.key === key));
        this.#history.push({ ...span(actor, invokedAt, 'ok'), steps: reads });
      },
    };
  }

  async check(database: Database, now: () => number): Promise<void> {
    const invokedAt = now();
    const rows = await database.query('SELECT id, v FROM list');
    const steps = rows.map((row): Step => {
      return { kind: 'read', key: Number(row.id), values: valuesOf(row) };
    });
    const last = { client: -1, invokedAt, completedAt: now(), outcome: 'ok', steps } as const;
    refuse(this.name, checkListAppend([...this.#history, last]));
  }
}

async function run(transaction: Statements, step: Planned): Promise<Step> {
  const [sql, args] = statement(step);
  return answered(step, await transaction.first(sql, args));
}

async function runTogether(transaction: Transaction, plan: readonly Planned[]): Promise<Step[]> {
  const results = await transaction.batch(plan.map(statement));
  return plan.map((step, i) => answered(step, results[i].rows[0]));
}

function statement({ kind, key, value }: Planned): [sql: string, args: (number | string)[]] {
  return kind === 'read' ? [READ, [key]] : [APPEND, [key, `${value},`]];
}

function answered({ kind, key, value }: Planned, row?: Row): Step {
  return kind === 'read' ? { kind, key, values: valuesOf(row) } : { kind, key, value };
}

/** '3,5,' means 3 and 5. */
function valuesOf(row: Row | undefined): number[] {
  return String(row?.v ?? '')
    .split(',')
    .slice(0, -1)
    .map(Number);
}
