import { SQL_MAX } from '../dashboard/public.ts';
import { requireRight } from './access.ts';
import type { Exchange } from './exchange.ts';
import { HttpError } from './http-error.ts';

/** Maximum length of a text field in a JSON request. The longest one is the dashboard's SQL. */
const TEXT_MAX = SQL_MAX;

type Caller = Pick<Exchange, 'rights' | 'token' | 'client' | 'tenant' | 'certificate'>;

/** The JSON object in a request's body. Methods throw HttpError if a field has the wrong form. */
export class JsonRequest {
  readonly #fields: ReadonlyMap<string, unknown>;
  readonly caller: Caller;

  constructor(fields: ReadonlyMap<string, unknown>, caller: Caller) {
    this.#fields = fields;
    this.caller = caller;
  }

  /** The database that the request names. Throws HttpError unless the token grants access to it. */
  get database(): string {
    const name = this.text('database');
    requireRight(this.caller.rights, 'sql', name);
    return name;
  }

  text(name: string): string {
    const value = this.#fields.get(name);
    if (typeof value !== 'string') throw bad(`"${name}" must be a string`);
    if (value.length > TEXT_MAX) throw bad(`"${name}" has more than ${TEXT_MAX} characters`);
    return value;
  }

  flag(name: string): boolean {
    return this.#fields.get(name) === true;
  }

  /** Returns a number of milliseconds, or undefined if the field is missing. */
  duration(name: string): number | undefined {
    const value = this.#fields.get(name);
    if (value === undefined || (typeof value === 'number' && value >= 0)) return value;
    throw bad(`"${name}" must be a number of milliseconds`);
  }

  has(name: string): boolean {
    return this.#fields.has(name);
  }

  /** Returns the id of a member, written in decimal. */
  id(name: string): bigint {
    const text = this.text(name);
    if (!/^\d{1,20}$/.test(text)) throw bad(`"${name}" must be the id of a member`);
    return BigInt(text);
  }
}

export async function parseJsonRequest(exchange: Exchange): Promise<JsonRequest> {
  let json: unknown;
  try {
    json = JSON.parse(await exchange.body());
  } catch (error) {
    if (error instanceof HttpError) throw error;
    throw bad('the request body is not valid JSON');
  }
  if (typeof json !== 'object' || json === null)
    throw bad('the request body must be a JSON object');
  return new JsonRequest(new Map(Object.entries(json)), exchange);
}

function bad(message: string): HttpError {
  return new HttpError(400, 'BAD_REQUEST', message);
}
