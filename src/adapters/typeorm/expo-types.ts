export interface ExpoResult {
  readonly changes: number;
  /**
   * What TypeORM returns for an INSERT: the id of the last row, an array with a number for each row if their ids are not
   * consecutive, or the rows of its RETURNING clause.
   */
  readonly lastInsertRowId: number | unknown[] | undefined;
  getAllAsync(): Promise<unknown[]>;
}

export interface ExpoStatement {
  executeAsync(parameters?: readonly unknown[]): Promise<ExpoResult>;
  finalizeAsync(): Promise<void>;
}

export interface ExpoDatabase {
  runAsync(sql: string): Promise<void>;
  prepareAsync(sql: string): Promise<ExpoStatement>;
  closeAsync(): Promise<void>;
}
