import type { Exchange } from '../exchange.ts';
import type { HttpContext } from '../http-context.ts';
import { type Fields, listOf, ProtocolError, recordOf } from './fields.ts';
import { failureOf } from './hrana-failure.ts';
import { decodeBatch, decodeRequest } from './hrana-request.ts';
import { HttpCursor } from './http-cursor.ts';
import { type HranaHandler, newBaton } from './http-streams.ts';

/** `POST v2/pipeline` and `v3/pipeline`: several requests on one stream, answered together. */
export const answerPipeline: HranaHandler = async (exchange, body, streams) => {
  const requests = listOf(body.requests, 'requests').map((each) => recordOf(each, 'a request'));
  const last = lastBeforeClose(requests);
  const results: string[] = [];
  let baton: string | null = null;
  await streams.use(exchange, body, async ({ sql, texts }) => {
    let isOpen = true;
    const respond = (request: Fields, isLast: boolean): string | Promise<string> => {
      if (!isOpen)
        throw new ProtocolError('the stream was closed by an earlier request in this pipeline');
      if (request.type === 'close') {
        isOpen = false;
        sql.close();
        return '{"type":"close"}';
      }
      const stored = texts.answer(request);
      return stored ?? sql.answer(decodeRequest(request, texts), exchange.share, isLast);
    };
    for (const [number, request] of requests.entries()) {
      // If the client has gone, the remaining requests are not run.
      if (exchange.aborted) return null;
      try {
        const response = await respond(request, number >= last);
        results.push(`{"type":"ok","response":${response}}`);
      } catch (error) {
        results.push(`{"type":"error","error":${JSON.stringify(failureOf(error))}}`);
      }
    }
    if (isOpen) baton = newBaton();
    return baton;
  });
  const head = headJson(baton, streams.context, exchange);
  exchange.answer(200, 'application/json', `${head.slice(0, -1)},"results":[${results.join()}]}`);
};

/** `POST v3/cursor`: a batch whose rows are sent while they are read. */
export const answerCursor: HranaHandler = async (exchange, body, streams) => {
  let cursor: HttpCursor | undefined;
  await streams.use(exchange, body, async (stream) => {
    const baton = newBaton();
    const steps = decodeBatch(body.batch, stream.texts);
    const head = headJson(baton, streams.context, exchange);
    const keptMax = streams.context.limits.clientMessageBytes;
    cursor = new HttpCursor(exchange, head, stream.sql, steps, keptMax);
    stream.cursor = cursor;
    return baton;
  });
  await cursor?.sent;
};

/** Request types that run no SQL, and so may follow a stream's last statement, as they do with the Rust client. */
const WITHOUT_SQL: ReadonlySet<unknown> = new Set(['get_autocommit', 'close_sql']);

/** Returns the number of the last request that runs SQL before the pipeline closes its stream; Infinity if it stays open. */
function lastBeforeClose(requests: readonly Fields[]): number {
  const close = requests.findIndex(({ type }) => type === 'close');
  if (close < 0) return Number.POSITIVE_INFINITY;
  return requests.slice(0, close).findLastIndex(({ type }) => !WITHOUT_SQL.has(type));
}

function headJson(baton: string | null, { url }: HttpContext, { database }: Exchange): string {
  const path = database === '' ? '' : `${encodeURIComponent(database)}/`;
  return JSON.stringify({ baton, base_url: url === undefined ? null : `${url}/${path}` });
}
