/** A kind of thread that runs SQL. */
export type DefectThread = 'sql' | 'reader' | 'consensus' | 'application';

/** An exception after which a thread has replaced its instance of SQLite. */
export interface Defect {
  readonly thread: DefectThread;
  readonly database: string | undefined;
  readonly reason: string;
  readonly stack: string | undefined;
  /** True for a stack overflow, which the statement is to blame for. */
  readonly isTooDeep: boolean;
}
