import { ExpoConnection } from './expo-connection.ts';
import { isolateTransactions } from './query-runners.ts';

let wrapping: Promise<void> | undefined;

/**
 * Makes `initialize()` isolate each `DataSource` that has connected to Quorate. TypeORM never shows one to its driver, so a
 * method of the class is wrapped. If TypeORM cannot be imported, the connection refuses transactions, and says why.
 */
export function isolateDataSources(): Promise<void> {
  wrapping ??= import('typeorm').then(
    ({ DataSource: { prototype } }) => {
      const { buildMetadatas } = prototype;
      prototype.buildMetadatas = function () {
        if (this.driver.databaseConnection instanceof ExpoConnection) isolateTransactions(this);
        return buildMetadatas.call(this);
      };
    },
    () => undefined,
  );
  return wrapping;
}
