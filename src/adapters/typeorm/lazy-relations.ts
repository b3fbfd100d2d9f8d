import { quorateErrorOf } from '../../common/base/index.ts';

/** The part of a `DataSource` that loads a lazy relation, on the runner that has loaded its entity. */
export interface RelationSource {
  readonly relationLoader: {
    load(relation: object, entity: object, runner?: object, ...rest: unknown[]): Promise<unknown>;
  };
}

/**
 * Loads a lazy relation outside its entity's transaction if that has failed, as TypeORM does with PostgreSQL. A refusal
 * would end the process: TypeORM leaves the rejection of a lazy relation unhandled, even if the application catches it.
 */
export function keepRelationsLoadable({ relationLoader }: RelationSource): void {
  const load = relationLoader.load.bind(relationLoader);
  relationLoader.load = (relation, entity, runner, ...rest) =>
    load(relation, entity, runner, ...rest).catch((error: unknown) => {
      // With further arguments, the call is part of a `find`, which brings its own query builder.
      if (rest.length > 0 || quorateErrorOf(error)?.code !== 'TX_CLOSED') throw error;
      return load(relation, entity);
    });
}
