import type { ExpoDatabase, TypeormDriver } from '../../../src/adapters/typeorm/index.ts';

/** Returns a connection such as each `QueryRunner` has, for tests that send TypeORM's statements without TypeORM. */
export async function runnerConnection(driver: TypeormDriver): Promise<ExpoDatabase> {
  const first = (await driver.openDatabaseAsync()) as ExpoDatabase & {
    another(hooks: object): ExpoDatabase;
  };
  return first.another({ admit() {}, succeeded() {}, failed() {} });
}
