// What is imported from TypeORM, which is no dependency of the checkout.
declare module 'typeorm' {
  export class DataSource {
    readonly driver: { readonly databaseConnection?: unknown };
    /** `initialize()` calls it once the driver is connected, and before it runs migrations. */
    buildMetadatas(): Promise<void>;
  }
}
