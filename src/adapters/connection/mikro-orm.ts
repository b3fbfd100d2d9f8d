// Keeps a retry from using what MikroORM has flushed in a rolled-back attempt. MikroORM considers that saved, so the retry
// would succeed without sending it. Unlike Sequelize's instances, a unit of work is private, and cannot be restored.
import { Attempt } from '../../client/index.ts';
import { QuorateError, sharedValue } from '../../common/base/index.ts';
import { requireMethods } from './required-methods.ts';

interface UnitOfWork {
  getChangeSets(): readonly { readonly entity: object }[];
  getCollectionUpdates(): readonly { readonly owner: object }[];
  getIdentityMap(): Iterable<object>;
  getPersistStack(): Iterable<object>;
}

interface EntityManager {
  getEventManager(): { registerSubscriber(subscriber: object): void };
  getUnitOfWork(useContext: boolean): UnitOfWork;
}

interface Connection {
  begin(options?: { readonly eventBroadcaster?: { readonly em: EntityManager } }): unknown;
}

const STALE =
  'the transaction was rolled back, and cannot be repeated, because MikroORM still considers its changes saved. Call em.fork() inside the function of retryTransaction, and load or create there the entities that it changes';

/** The entities and units of work that a rolled-back attempt has flushed. */
const stale = sharedValue('mikro-orm-stale', () => new WeakSet<object>());

const SUBSCRIBER = {
  onFlush({ uow }: { readonly uow: UnitOfWork }): void {
    if (Attempt.enclosing() === undefined) return;
    refuseStale([uow, ...uow.getIdentityMap(), ...uow.getPersistStack(), ...changedBy(uow)]);
    noteFlush(uow);
  },
  beforeUpsert({ entity }: { readonly entity: object }): void {
    if (Attempt.enclosing() !== undefined) refuseStale([entity]);
  },
  afterUpsert({ entity }: { readonly entity: object }): void {
    markBeforeRetry([entity]);
  },
};

/** `orm` is MikroORM's connection, which sees an `EntityManager` only when that begins a transaction. */
export function watchFlushes(orm: object): void {
  requireMethods("MikroORM's Connection", orm, ['begin']);
  const connection = orm as Connection;
  const begin = connection.begin.bind(connection);
  connection.begin = (options) => {
    const em = options?.eventBroadcaster?.em;
    if (em !== undefined && Attempt.enclosing() !== undefined) {
      em.getEventManager().registerSubscriber(SUBSCRIBER);
      // A flush that begins its own transaction has already been announced.
      noteFlush(em.getUnitOfWork(false));
    }
    return begin(options);
  };
}

function noteFlush(uow: UnitOfWork): void {
  const changed = changedBy(uow);
  if (changed.length > 0) markBeforeRetry([uow, ...changed]);
}

function changedBy(uow: UnitOfWork): object[] {
  return [
    ...uow.getChangeSets().map(({ entity }) => entity),
    ...uow.getCollectionUpdates().map(({ owner }) => owner),
  ];
}

function markBeforeRetry(objects: readonly object[]): void {
  Attempt.enclosing()?.beforeRetry(() => {
    for (const each of objects) stale.add(each);
  });
}

function refuseStale(objects: readonly object[]): void {
  if (objects.some((each) => stale.has(each)))
    throw new QuorateError('INVALID_ARGUMENT', STALE, { outcome: 'rolled-back' });
}
