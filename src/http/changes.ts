import {
  type Change,
  type Database,
  jsonValue,
  logRows,
  type PlainRow,
  type RowChange,
} from '../client/index.ts';
import { QuorateError } from '../common/base/index.ts';
import type { HttpContext } from './context.ts';
import type { Exchange } from './exchange.ts';
import { HttpError } from './http-error.ts';
import { enterStream } from './places.ts';
import type { Service } from './service.ts';

const PATH = /^(?:\/([^/]+))?\/quorate\/changes$/;
/** Interval of keep-alive lines, in ms. Writing them also reveals when a client has disconnected. */
const ALIVE_MS = 15_000;

const ROWS_WRITE =
  'the token only reads, and whoever asks for changed rows has the database log them: ask for tables, or with another token';

/** `GET /quorate/changes`: the changes of a database as server-sent events. */
export function changesService(context: HttpContext): Service {
  // HTTP clients that watch the same database share a `Database` object, so the node is asked once for all of them.
  const open = new Map<string, { readonly database: Database; users: number }>();
  const listen = async (exchange: Exchange): Promise<void> => {
    const name = exchange.database;
    const shared = open.get(name) ?? { database: context.database(name), users: 0 };
    open.set(name, shared);
    shared.users++;
    try {
      await exchange.whileWaiting((signal) => tell(exchange, shared.database, context, signal));
    } finally {
      if (--shared.users === 0) {
        open.delete(name);
        await shared.database.close();
      }
    }
  };
  const answer = async (exchange: Exchange): Promise<void> => {
    const leave = enterStream(context.streams, exchange.client);
    await listen(exchange).finally(leave);
  };
  return (method, path) => {
    const [isHere, database = ''] = PATH.exec(path) ?? [];
    return method === 'GET' && isHere !== undefined ? { needs: { database }, answer } : undefined;
  };
}

async function tell(
  exchange: Exchange,
  database: Database,
  context: HttpContext,
  signal: AbortSignal,
): Promise<void> {
  const { searchParams } = new URL(exchange.request.url ?? '', 'http://localhost');
  const tables = searchParams.getAll('table');
  const rows = searchParams.getAll('rows');
  if (rows.length > 0 && exchange.rights.readOnly) {
    throw new HttpError(403, 'FORBIDDEN', ROWS_WRITE);
  }
  // After a reconnection, `Last-Event-ID` takes precedence over `after` in the original URL.
  const given = exchange.request.headers['last-event-id'] ?? searchParams.get('after');
  try {
    const newest = async () =>
      rows.length > 0 ? logRows(database, rows) : (await database.execute('select 1')).index;
    const after = given ? indexOf(String(given)) : await newest();
    const changes: AsyncIterator<Change | RowChange> =
      rows.length > 0
        ? database.changes({ rows, after, signal })
        : database.changes({ tables: tables.length > 0 ? tables : undefined, after, signal });
    exchange.begin('text/event-stream');
    // Send an event id at once, so that a client that reconnects before the first change resumes from this position.
    await exchange.write(`id: ${after}\n\n`);
    for (;;) {
      const next = await withSignsOfLife(exchange, context, changes.next());
      if (next.done === true) break;
      // Check the token again before each event, because it may have been revoked since the stream began.
      await context.access.rightsOf(exchange.token);
      await exchange.write(eventOf(next.value));
    }
    exchange.end();
  } catch (error) {
    if (exchange.aborted) return;
    const isTold = error instanceof QuorateError || error instanceof HttpError;
    if (!isTold || !exchange.hasBegun) throw error;
    // Send the error as an event. A stream that just ends looks like a broken connection, and clients would retry.
    const { code, message } = error;
    await exchange.write(`event: failure\ndata: ${JSON.stringify({ code, message })}\n\n`);
    exchange.end();
  }
}

function eventOf(change: Change | RowChange): string {
  const row = (values: PlainRow | null): object | null =>
    values &&
    Object.fromEntries(Object.entries(values).map(([name, value]) => [name, jsonValue(value)]));
  const told =
    'table' in change ? { ...change, old: row(change.old), new: row(change.new) } : change;
  return `id: ${change.index}\ndata: ${JSON.stringify(told)}\n\n`;
}

function indexOf(text: string): number {
  const index = Number(text);
  if (Number.isSafeInteger(index) && index >= 0) return index;
  throw new HttpError(400, 'BAD_REQUEST', `after: "${text}" is no index of a change or result`);
}

async function withSignsOfLife<T>(
  exchange: Exchange,
  { clock }: HttpContext,
  waiting: Promise<T>,
): Promise<T> {
  let timer = clock.after(ALIVE_MS, function tick() {
    // Ignore a failed keep-alive write: `Exchange` already disconnects a client that has stopped reading.
    void exchange.write(':\n\n').catch(() => undefined);
    timer = clock.after(ALIVE_MS, tick);
  });
  return await waiting.finally(() => timer.cancel());
}
