export interface ExpoResult {
  readonly changes: number;
  /** Id of the last inserted row, or an array with a number for each row if their ids are not consecutive. */
  readonly lastInsertRowId: number | number[] | undefined;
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
