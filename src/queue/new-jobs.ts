// Checks the jobs that an application adds, and encodes them as the one parameter of an INSERT.
import { invalidArgument, isRow, type NewJob } from '../client/index.ts';
import {
  AN_OBJECT,
  type Clock,
  checkOption,
  isDate,
  isPlainObject,
  type OptionRule,
  type Random,
  refuseUnknownOptions,
  shortened,
  utf8,
} from '../common/base/index.ts';
import { millisecondsOf, NAME } from './options.ts';

const DATA_BYTES_MAX = 256 * 1024;
const WRITE_BYTES_MAX = 16 * 1024 * 1024;
/** Also ends the check of an object that contains itself. */
const DEPTH_MAX = 100;

export const JOB_OPTIONS: readonly string[] = ['delay', 'at', 'priority', 'key'];
const JOB_PROPERTIES = ['data', ...JOB_OPTIONS];
const INTEGER: OptionRule = ['an integer', Number.isSafeInteger];
const TIME: OptionRule = ['a valid Date', (value) => isDate(value) && !Number.isNaN(+value)];

interface Sources {
  readonly clock: Clock;
  readonly random: Random;
}

/** Returns a JSON array with [id, priority, delay in ms, time in ms, key, data] for each job. Throws INVALID_ARGUMENT. */
export function encodeJobs(jobs: readonly NewJob<unknown>[], sources: Sources): string {
  checkOption('the jobs of addMany()', jobs, ['an array', Array.isArray]);
  const encoded: string[] = [];
  let bytes = 0;
  for (const job of jobs) {
    const text = encodeJob(job, sources);
    bytes += utf8(text).length;
    if (bytes > WRITE_BYTES_MAX)
      throw invalidArgument('the jobs of one addMany() can have 16 MiB: add them in several calls');
    encoded.push(text);
  }
  return `[${encoded.join()}]`;
}

function encodeJob(job: NewJob<unknown>, sources: Sources): string {
  checkOption('a job', job, AN_OBJECT);
  refuseUnknownOptions('a job of addMany(), such as { data },', job, JOB_PROPERTIES);
  const { data, delay, at, priority = 0, key } = job;
  checkOption('priority', priority, INTEGER);
  if (key !== undefined) checkOption('key', key, NAME);
  if (at !== undefined) checkOption('at', at, TIME);
  if (at !== undefined && delay !== undefined)
    throw invalidArgument("a job can have the option 'delay' or 'at', but not both");
  const delayMs = delay === undefined ? 0 : millisecondsOf('delay', delay);
  return JSON.stringify([newId(sources), priority, delayMs, at?.getTime(), key, jsonOf(data)]);
}

/** Returns a UUID of version 7. An id from the database would come again after a restore, and in a copy. */
export function newId({ clock, random }: Sources): string {
  const hex = (value: number, digits: number): string => value.toString(16).padStart(digits, '0');
  const time = hex(Math.max(0, Math.floor(clock.wallMs())), 12);
  const bits = hex(random.uint32(), 8) + hex(random.uint32(), 8) + hex(random.uint32(), 8);
  return `${time.slice(0, 8)}-${time.slice(8)}-7${bits.slice(0, 3)}-8${bits.slice(3, 6)}-${bits.slice(6, 18)}`;
}

function jsonOf(data: unknown): string {
  checkJson(data, ['data']);
  const json = JSON.stringify(data);
  if (json.length <= DATA_BYTES_MAX && utf8(json).length <= DATA_BYTES_MAX) return json;
  throw invalidArgument(
    "a job's data can have 256 KiB as JSON: store larger data in a table, and put its id into the job",
  );
}

/** Throws unless a value comes back equal from JSON, apart from properties that are undefined. */
function checkJson(value: unknown, path: string[]): void {
  if (value === null || typeof value === 'string' || typeof value === 'boolean') return;
  if (Number.isFinite(value)) return;
  if (path.length > DEPTH_MAX)
    throw notJson(path, `contains itself, or is nested more than ${DEPTH_MAX} levels deep`);
  const isArray = Array.isArray(value);
  if (!isArray && !isPlainObject(value) && !isRow(value))
    throw notJson(path, `is ${kindOf(value)}`);
  const entries = Object.entries(Object(value));
  if (isArray && entries.length !== value.length)
    throw notJson(path, 'is an array with holes or named properties');
  for (const [name, each] of entries) {
    path.push(name);
    if (isArray || each !== undefined) checkJson(each, path);
    path.pop();
  }
}

function kindOf(value: unknown): string {
  if (typeof value === 'number' || value === undefined) return String(value);
  return typeof value === 'object'
    ? `of the class ${value?.constructor?.name}`
    : `a ${typeof value}`;
}

function notJson(path: readonly string[], what: string): Error {
  return invalidArgument(
    `a job's ${shortened(path.join('.'), 100)} ${what}, which JSON cannot store: use only strings, finite numbers, booleans, null, arrays and plain objects`,
  );
}
