import { quorateErrorOf } from '../../common/base/index.ts';
import { classify } from '../../common/sql/index.ts';
import type { RollbackGuard } from './rollback-guard.ts';

interface Column {
  readonly propertyName: string;
  readonly embeddedMetadata?: { readonly parentPropertyNames: readonly string[] };
  readonly generationStrategy?: string;
  /** Set for a foreign key, which is virtual unless the entity has a property for it. */
  readonly referencedColumn?: Column;
  readonly isVirtual: boolean;
  setEntityValue(entity: object, value: unknown): void;
}

interface Metadata {
  readonly columns: readonly Column[];
  readonly primaryColumns: readonly Column[];
}

type Broadcast = (result: unknown, metadata: Metadata, entity?: object, ...rest: unknown[]) => void;

/** The part of a `QueryRunner` that announces what it is about to do to an entity. */
export interface EventSource {
  readonly broadcaster: Record<
    'broadcastBeforeInsertEvent' | 'broadcastBeforeRemoveEvent',
    Broadcast
  >;
}

/** The part of a driver that turns the id of an inserted row into an entity's properties. */
export interface ValueGenerator {
  createGeneratedMap(metadata: Metadata, ...rest: unknown[]): object | undefined;
}

/** The part of an `EntityManager` that copies those properties into the entity. */
export interface Merger {
  merge(target: unknown, entity: object, ...values: object[]): unknown;
}

/** The results of `createGeneratedMap`. They tell TypeORM's calls of `merge` from those of the application. */
const generated = new WeakMap<object, Metadata>();

export function markGeneratedValues(driver: ValueGenerator): void {
  const createGeneratedMap = driver.createGeneratedMap.bind(driver);
  driver.createGeneratedMap = (metadata, ...rest) => {
    const values = createGeneratedMap(metadata, ...rest);
    if (values !== undefined) generated.set(values, metadata);
    return values;
  };
}

/**
 * Restores the keys that TypeORM has changed in the application's objects, if their transaction or savepoint is rolled
 * back. SQLite gives a rolled-back id to the next row, which saving the object once more would then overwrite.
 */
export class EntityKeys {
  readonly #guard: RollbackGuard;
  /** Undefined outside a transaction. */
  #undo: (() => void)[] | undefined;
  /** Each with the length of `#undo` when it began. */
  #savepoints: { readonly name: string | undefined; readonly from: number }[] = [];

  constructor({ broadcaster }: EventSource, guard: RollbackGuard) {
    this.#guard = guard;
    const rememberAt = (
      event: keyof typeof broadcaster,
      keysOf: (metadata: Metadata) => readonly Column[],
    ): void => {
      const broadcast = broadcaster[event].bind(broadcaster);
      broadcaster[event] = (result, metadata, entity, ...rest) => {
        if (entity !== undefined) this.#remember(entity, keysOf(metadata));
        broadcast(result, metadata, entity, ...rest);
      };
    };
    // A cascade copies the parent's new id into its children.
    rememberAt('broadcastBeforeInsertEvent', ({ columns }) =>
      columns.filter((column) => column.referencedColumn),
    );
    // `remove` clears the primary key, so that a retry would remove nothing.
    rememberAt('broadcastBeforeRemoveEvent', ({ primaryColumns }) => primaryColumns);
  }

  /** Every generated id reaches its object through the runner's manager, even if listeners are switched off. */
  watch(manager: Merger): void {
    const merge = manager.merge.bind(manager);
    manager.merge = (target, entity, ...values) => {
      const metadata = generated.get(values[0]);
      if (metadata !== undefined) {
        // The rollback may have overtaken the branch that has inserted the row.
        this.#guard.check();
        this.#remember(
          entity,
          metadata.columns.filter((column) => column.generationStrategy === 'increment'),
        );
      }
      return merge(target, entity, ...values);
    };
  }

  succeeded(sql: string): void {
    const { kind, control } = classify(sql);
    if (control === undefined) return;
    const savepoints = this.#savepoints;
    const at = savepoints.findLastIndex(({ name }) => name === control.name);
    if (kind === 'begin' || kind === 'rollback') this.rolledBack();
    if (kind === 'begin') this.#undo = [];
    if (kind === 'commit') this.#end();
    if (kind === 'savepoint')
      savepoints.push({ name: control.name, from: this.#undo?.length ?? 0 });
    if (kind === 'release' && at >= 0) savepoints.length = at;
    if (kind === 'rollback to' && at >= 0) {
      savepoints.length = at + 1;
      this.#restore(savepoints[at].from);
    }
  }

  /** TypeORM sends ROLLBACK after every failed COMMIT, but the rows may exist if the outcome is unknown. */
  failed(sql: string, error: unknown): void {
    const outcome = quorateErrorOf(error)?.outcome;
    const mayBeCommitted = outcome === 'unknown' || outcome === 'committed';
    if (mayBeCommitted && classify(sql).kind === 'commit') this.#end();
  }

  rolledBack(): void {
    this.#restore(0);
    this.#end();
  }

  #end(): void {
    this.#undo = undefined;
    this.#savepoints = [];
  }

  #restore(from: number): void {
    for (const undo of this.#undo?.splice(from).reverse() ?? []) undo();
  }

  #remember(entity: object, columns: readonly Column[]): void {
    for (const column of columns) {
      if (column.isVirtual) continue;
      const before = propertyOf(entity, column);
      this.#undo?.push(() => {
        // The application may have frozen the object since, which must not fail the ROLLBACK.
        if (propertyOf(entity, column) !== before && !Object.isFrozen(entity))
          column.setEntityValue(entity, before);
      });
    }
  }
}

/** TypeORM's own `getEntityValue` would read a foreign key from the related entity. */
function propertyOf(entity: object, { embeddedMetadata, propertyName }: Column): unknown {
  const path = [...(embeddedMetadata?.parentPropertyNames ?? []), propertyName];
  return path.reduce<unknown>((value, name) => Reflect.get(Object(value), name), entity);
}
