// Follows the instances of Sequelize 6's models: which of them an INSERT stores, and how they were before an attempt.
import { Attempt } from '../../client/index.ts';
import { sharedValue } from '../../common/base/index.ts';
import type { Instance, Library, Query, Sequelize } from './sequelize-types.ts';

/** The methods through which every change of an instance passes. */
const CHANGING = ['set', 'setDataValue', 'changed', 'save', 'reload'];

const known = sharedValue('sequelize-instances', () => ({
  /** The class `Model` is shared with any other `Sequelize` of the process, whose instances are left alone. */
  orms: new WeakSet<object>(),
  models: new WeakSet<object>(),
  /** A new instance by its `dataValues`, and by each record that is made from them. */
  owners: new WeakMap<object, Instance>(),
  /** The latest attempt that has taken a copy of an instance. */
  attempts: new WeakMap<Instance, Attempt>(),
}));

export function watchInstances(sequelize: Sequelize, library: Library): void {
  known.orms.add(sequelize);
  const queries = sequelize.getQueryInterface();
  const bulkInsert = queries.bulkInsert.bind(queries);
  queries.bulkInsert = (table, records, options, ...rest) => {
    const quorateInstances = records.flatMap((record) => known.owners.get(record) ?? []);
    return bulkInsert(table, records, { ...options, quorateInstances }, ...rest);
  };
  if (known.models.has(library.Model)) return;
  known.models.add(library.Model);
  watchRecords(library);
  watchChanges(library);
}

/** Returns the instances that a query inserts, in the order of its values. */
export function insertedInstances({ instance, options }: Query): readonly Instance[] {
  if (options.type !== 'INSERT' && options.type !== 'UPSERT') return [];
  return instance ? [instance] : (options.quorateInstances ?? []);
}

/** `bulkCreate` shows its instances to hooks only if it has them, and gives the query plain records. */
function watchRecords({ Utils }: Library): void {
  const { mapValueFieldNames } = Utils;
  Utils.mapValueFieldNames = (dataValues, ...rest) => {
    const record = mapValueFieldNames(dataValues, ...rest);
    const owner = known.owners.get(dataValues);
    if (owner !== undefined) known.owners.set(record, owner);
    return record;
  };
}

function watchChanges(library: Library): void {
  const { prototype } = library.Model;
  let building: Instance | undefined;
  const { _initValues } = prototype;
  prototype._initValues = function (...args) {
    const outer = building;
    building = this;
    try {
      _initValues.apply(this, args);
    } finally {
      building = outer;
    }
    if (this.isNewRecord) known.owners.set(this.dataValues, this);
  };
  for (const name of CHANGING) {
    const method = prototype[name];
    prototype[name] = function (...args) {
      if (this !== building) restoreBeforeRetry(this, library);
      return method.apply(this, args);
    };
  }
}

/** Sequelize considers a rolled-back change saved, so a retry would succeed without sending it. */
function restoreBeforeRetry(instance: Instance, { Utils }: Library): void {
  const attempt = Attempt.enclosing();
  if (attempt === undefined || known.attempts.get(instance) === attempt) return;
  if (!known.orms.has(instance.sequelize)) return;
  known.attempts.set(instance, attempt);
  const before = {
    isNewRecord: instance.isNewRecord,
    dataValues: Utils.cloneDeep(instance.dataValues),
    _previousDataValues: Utils.cloneDeep(instance._previousDataValues),
    _changed: new Set(instance._changed),
  };
  attempt.beforeRetry(() => Object.assign(instance, before));
}
