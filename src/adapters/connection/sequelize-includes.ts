import { QuorateError } from '../../common/base/index.ts';
import type { Include, Instance, Query } from './sequelize-types.ts';

/** Throws if Sequelize would go on to store NULL in a foreign key, because an instance of this INSERT lacks its key. */
export function requireIncludedKeys({ options }: Query, instances: readonly Instance[]): void {
  const { as, parent } = options;
  const target = as !== undefined && parent?.model.associations[as]?.targetKey;
  for (const { dataValues, _options } of instances) {
    const included = _options.include?.filter(({ as }) => [dataValues[as] ?? []].flat().length > 0);
    const needed = [target, ...(included ?? []).map(sourceKeyOf)];
    if (needed.some((key) => key && key in dataValues && dataValues[key] === undefined))
      throw new QuorateError(
        'NOT_SUPPORTED',
        'an INSERT with the option include has run, but SQLite cannot tell which of its rows it has skipped, and so which keys they have. The rows that would refer to them were not stored: create each row with findOrCreate, and then add its related rows',
      );
  }
}

function sourceKeyOf({ as, parent }: Include): string | undefined {
  return parent.model.associations[as]?.sourceKey;
}
