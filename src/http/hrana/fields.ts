import { HttpError } from '../http-error.ts';

/** Error for a message that violates the Hrana protocol. The error's message is sent to the client. */
export class ProtocolError extends HttpError {
  constructor(message: string) {
    super(400, 'PROTOCOL', message);
  }
}

/** A JSON object. An optional field may be missing or null. */
export type Fields = Readonly<Record<string, unknown>>;

function isRecord(json: unknown): json is Fields {
  return typeof json === 'object' && json !== null && !Array.isArray(json);
}

export function recordOf(json: unknown, what: string): Fields {
  if (isRecord(json)) return json;
  throw new ProtocolError(`${what} must be an object`);
}

export function listOf(json: unknown, what: string): readonly unknown[] {
  if (Array.isArray(json)) return json;
  throw new ProtocolError(`${what} must be an array`);
}

export function textOf(json: unknown, what: string): string {
  if (typeof json === 'string') return json;
  throw new ProtocolError(`${what} must be a string`);
}

export function integerOf(json: unknown, what: string): number {
  if (typeof json === 'number' && Number.isSafeInteger(json)) return json;
  throw new ProtocolError(`${what} must be an integer`);
}

export function parseRecord(text: string, what: string): Fields {
  let json: unknown;
  try {
    json = JSON.parse(text);
  } catch {
    throw new ProtocolError(`${what} is not valid JSON`);
  }
  return recordOf(json, what);
}
