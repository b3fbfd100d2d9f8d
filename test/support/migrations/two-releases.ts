import { must, QuorateError, type Value } from '../../../src/common/base/index.ts';
import {
  type Program,
  presenceOf,
  schemaScript,
} from '../../../src/common/migration-rules/index.ts';
import { statementShape } from '../../../src/common/sql/index.ts';
import { InternalSql, rowOf } from '../../../src/core/engine/connections/internal-sql.ts';
import type { Connection, Engine } from '../../../src/core/engine/index.ts';
import { PageStore, SlotArena } from '../../../src/core/pages/index.ts';
import { Fence } from '../../../src/core/schema/fence/schema-fence.ts';
import { leave, register } from '../../../src/core/schema/migration/register.ts';
import { applyScript, prepare } from '../../../src/core/schema/migration/schema-transaction.ts';
import { SchemaStore } from '../../../src/core/schema/migration/store.ts';
import { defineMigrations, sqlMigration } from '../../../src/migrations/index.ts';

const PRESENCE = presenceOf([], 0, () => 0);
const OLDER = { id: 'older', kind: 'client', boot: '1', release: '1' } as const;

function programOf(files: readonly string[]): Program {
  const entries = files.map((sql, i) => sqlMigration(`${i + 1}`, sql, { kind: 'auto' }));
  return defineMigrations({ entries }).program;
}

/** A database with an older release, on the leader's code for migrations and the fence, but without a cluster. */
export class TwoReleases {
  /** Sees the database as the newest release does. */
  readonly newer: InternalSql;
  readonly #older: Connection;
  readonly #pages = new PageStore(new SlotArena());
  readonly #fence = new Fence();
  readonly #first: string;
  #sent: string[] = [];
  #declaration = '';
  #isRunning = false;

  constructor(engine: Engine, first: string) {
    this.#first = first;
    this.newer = new InternalSql(engine.open(this.#pages));
    this.#older = engine.open(this.#pages);
    for (const connection of [this.#older, this.newer.connection]) connection.pinPolicy = 'head';
    this.newer.transaction(() => SchemaStore.create(this.newer));
    this.#apply(programOf([first]), 1, first);
    this.start();
  }

  /** Starts the older release. Returns false if it is locked out. */
  start(): boolean {
    const request = { participant: OLDER, manifests: [programOf([this.#first])] };
    try {
      const answer = this.newer.transaction(() => register(this.newer, request, PRESENCE, 0));
      this.#declaration = answer.declaration;
      this.#isRunning = true;
    } catch (error) {
      if (!(error instanceof QuorateError) || error.code !== 'SCHEMA_TOO_NEW') throw error;
    }
    return this.#isRunning;
  }

  stop(): void {
    this.newer.transaction(() => leave(this.newer, OLDER.id, OLDER.boot));
    this.#isRunning = false;
    this.#sent = [];
  }

  /** Runs a statement of the older release. Returns its rows, or its error. */
  send(sql: string): Record<string, Value>[] | QuorateError {
    const { head, memory } = this.#pages;
    const refused = this.#fence.check(
      head,
      memory,
      this.#declaration,
      true,
      () => this.newer.connection,
    );
    if (refused !== undefined)
      throw new Error(`a running release is locked out: ${refused.message}`);
    this.#older.names.use(this.#fence.naming(this.#declaration));
    this.#sent.push(must(statementShape(sql)));
    try {
      return this.#rows(sql);
    } catch (error) {
      if (error instanceof QuorateError) return error;
      throw error;
    }
  }

  #rows(sql: string): Record<string, Value>[] {
    const statement = must(this.#older.prepare(sql));
    try {
      const rows: Record<string, Value>[] = [];
      while (statement.step()) {
        const { names } = statement.columns;
        rows.push(Object.fromEntries(rowOf(statement).map((value, i) => [names[i], value])));
      }
      return rows;
    } finally {
      statement.release();
    }
  }

  /** Applies the files of the newer release until one waits or fails. Returns how many were applied. */
  deploy(files: readonly string[]): { readonly applied: number; readonly hasFailed: boolean } {
    const program = programOf([this.#first, ...files]);
    for (const [i, sql] of files.entries()) {
      try {
        this.#apply(program, i + 2, sql);
      } catch (error) {
        if (!(error instanceof QuorateError)) throw error;
        return { applied: i, hasFailed: error.code !== 'MIGRATION_BLOCKED' };
      }
    }
    return { applied: files.length, hasFailed: false };
  }

  #apply(program: Program, version: number, text: string): void {
    const entry = { ...must(program.at(version)), kind: 'expand' } as const;
    const wait = (): void => {
      if (this.#isRunning) throw new QuorateError('MIGRATION_BLOCKED', 'the older release runs');
    };
    const author = { run: '', by: '', release: '' };
    const claim = { ...author, namespace: 'app', manifest: program.digest, name: entry.name };
    const request = {
      ...claim,
      before: [],
      after: [],
      mayLoseRows: ['*'],
      stallMs: 0,
      lenient: false,
      renames: undefined,
      overtakenBy: [],
      auto: entry.auto,
    };
    const statements = this.#sent.map((sql) => ({
      ...author,
      sql,
      declaration: this.#declaration,
      ageMs: 0,
    }));
    const context = {
      store: new SchemaStore(this.newer, 'app'),
      program,
      entry,
      request,
      clock: { wallMs: () => 0 },
      startedMs: 0,
      beforeLockOut: wait,
      older: { statements, onBroken: wait },
    };
    const script = schemaScript(text);
    this.newer.connection.execute('pragma foreign_keys = on');
    prepare(this.newer.connection, script, request);
    this.newer.transaction(() => applyScript(context, script));
  }

  close(): void {
    this.#older.close();
    this.newer.connection.close();
  }
}
