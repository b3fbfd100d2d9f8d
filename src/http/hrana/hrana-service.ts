import type { Endpoint, Service } from '../service.ts';
import { parseRecord } from './fields.ts';
import type { HranaHandler, HttpStreams } from './http-streams.ts';
import { answerCursor, answerPipeline } from './pipeline.ts';
import { answerRequest, answerStatements } from './single-request.ts';

const CALLS: Readonly<Record<string, HranaHandler>> = {
  '': answerStatements,
  'v1/execute': answerRequest('execute'),
  'v1/batch': answerRequest('batch'),
  'v2/pipeline': answerPipeline,
  'v3/pipeline': answerPipeline,
  'v3/cursor': answerCursor,
};
/** Matches a Hrana URL path: an optional database name, then an endpoint such as `v2/pipeline`, or just `v2`. */
const PATH = /^(?:\/([^/]+))??\/(v[123](?:\/[a-z]+)?|)\/?$/;
const VERSION = /^v\d$/;

/** Hrana over HTTP, versions 1 to 3, and libSQL's earlier protocol. */
export function hranaService(streams: HttpStreams): Service {
  return (method, path) => {
    const [, database = '', call] = PATH.exec(path) ?? [];
    if (call === undefined) return undefined;
    if (method === 'GET' && VERSION.test(call)) return isServed;
    const answer = CALLS[call];
    if (method !== 'POST' || answer === undefined) return undefined;
    return {
      type: 'sql',
      database,
      answer: async (exchange) => {
        await answer(exchange, parseRecord(await exchange.body(), 'the body'), streams);
      },
    };
  };
}

/** Answers `GET /v2` and the like. */
const isServed: Endpoint = {
  type: 'version',
  answer: async (exchange) =>
    exchange.answer(200, 'text/plain', 'this protocol version is supported\n'),
};
