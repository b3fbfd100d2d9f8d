import { isUtf8 } from 'node:buffer';
import type { IncomingMessage } from 'node:http';
import { HttpError } from '../http-error.ts';

/** The headers with which libSQL's clients choose a database, and the bytes of the name in each. Node reads them as Latin-1. */
const HEADERS: Readonly<Record<string, (value: string) => Uint8Array>> = {
  'x-namespace': (value) => Buffer.from(value, 'latin1'),
  'x-namespace-bin': (value) => Uint8Array.fromBase64(value),
};

/**
 * Returns the database that a request chooses by its headers, or by `named`, the name in its URL; '' = none.
 * Throws HttpError if they disagree.
 */
export function chosenDatabase(request: IncomingMessage, named: string): string {
  let chosen = named;
  for (const header in HEADERS) {
    if (request.headers[header] === undefined) continue;
    for (const value of request.headersDistinct[header] ?? []) {
      const name = nameIn(header, value);
      if (chosen !== '' && chosen !== name) {
        throw badName(
          `the request names the database ${chosen}, but its header ${header} names ${name}: name only one database`,
        );
      }
      chosen = name;
    }
  }
  return chosen;
}

function nameIn(header: string, value: string): string {
  try {
    const bytes = HEADERS[header](value);
    if (bytes.length > 0 && isUtf8(bytes)) return Buffer.from(bytes).toString();
  } catch {
    // It is not base64.
  }
  throw badName(
    `the header ${header} does not contain a database name: send the name in x-namespace, or its base64 in x-namespace-bin`,
  );
}

/** Decodes a name from a URL. Throws HttpError. */
export function nameInUrl(encoded: string): string {
  try {
    return decodeURIComponent(encoded);
  } catch {
    throw badName('the database name in the URL has invalid percent-encoding');
  }
}

/** Returns the name in the path of a WebSocket's URL. Throws HttpError. */
export function nameInSocketPath(path: string): string {
  const [name = '', ...more] = path.split('/').filter((part) => part !== '');
  if (more.length === 0) return nameInUrl(name);
  throw badName(
    "the path of a WebSocket's URL must be only the database's name, as in ws://HOST:PORT/app",
  );
}

export function badName(message: string): HttpError {
  return new HttpError(400, 'DATABASE_NAME', message);
}
