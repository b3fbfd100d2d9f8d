import { type Database, databaseHandleOf, heldLocks } from '../client/index.ts';
import type { Exchange } from './exchange.ts';
import { type HttpContext, withDatabase } from './http-context.ts';
import { HttpError } from './http-error.ts';
import { parseJsonRequest } from './json-request.ts';
import type { Service } from './service.ts';

const PATH = /^(?:\/([^/]+))?\/quorate\/locks(?:\/(\d{1,15}))?$/;

type LockHandler = (database: Database, token: number, exchange: Exchange) => Promise<object>;

/** Handlers by HTTP method. Keys such as 'PUT token' are for URLs that end in the token returned with a lock. */
const HANDLERS: Readonly<Record<string, LockHandler>> = {
  GET: async (database) => ({ locks: await heldLocks(database) }),
  POST: (database, _, exchange) => take(database, exchange),
  'PUT token': async (database, token) => held(await databaseHandleOf(database).locks.renew(token)),
  'DELETE token': async (database, token) =>
    held(await databaseHandleOf(database).locks.release(token)),
};

/** `/quorate/locks`: locks over HTTP. A token identifies the holder, so requests may go to different nodes. */
export function locksService(context: HttpContext): Service {
  return (method, path) => {
    const [isHere, name = '', token] = PATH.exec(path) ?? [];
    const answer = HANDLERS[token === undefined ? method : `${method} token`];
    if (isHere === undefined || answer === undefined) return undefined;
    return {
      type: method === 'GET' ? 'list-locks' : 'change-lock',
      database: name,
      answer: async (exchange) => {
        const run = (database: Database): Promise<object> =>
          answer(database, Number(token), exchange);
        exchange.json(await withDatabase(context, exchange.database, run, exchange));
      },
    };
  };
}

async function take(database: Database, exchange: Exchange): Promise<object> {
  const request = await parseJsonRequest(exchange);
  const timeoutMs = request.duration('timeoutMs');
  const who = request.has('holder')
    ? request.text('holder')
    : `an HTTP client at ${exchange.client}`;
  return await exchange.whileWaiting(async (signal) => {
    const leases = databaseHandleOf(database).locks;
    const token = await leases.take(request.text('name'), { timeoutMs, signal, who });
    // Release the lock if the client has disconnected, since nobody else knows its token.
    if (exchange.aborted) await leases.release(token);
    return { token };
  });
}

function held(isHeld: boolean): object {
  if (isHeld) return {};
  throw new HttpError(
    409,
    'LOCK_LOST',
    'the lock is no longer held with this lock token: it has expired or was released',
  );
}
