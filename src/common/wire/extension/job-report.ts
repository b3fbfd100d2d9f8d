import { INTEGER } from '../message-table.ts';
import { STRING } from './value.ts';

/** While a scheduled job fails, each instance that has registered it sends the request Job at least this often, in ms. */
export const JOB_REPORT_MS = 30_000;

/** What an instance has read of a scheduled job in its database. */
export interface JobReport {
  /** Log index of the version that was read. */
  readonly index: number;
  /** Number of the latest runs that have all failed; 0 = the job does not fail any more. */
  readonly failures: number;
  readonly database: string;
  readonly name: string;
  /** Name of the instance that has begun the newest run. */
  readonly instance: string;
}

export const JOB_REPORT = {
  index: INTEGER,
  failures: INTEGER,
  database: STRING,
  name: STRING,
  instance: STRING,
};
