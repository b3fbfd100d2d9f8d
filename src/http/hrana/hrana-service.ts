import { VERSION } from '../../common/base/index.ts';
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
/** DBeaver's driver posts to the URL as it was typed, which may lack the last slash. */
const ONLY_NAME = /^\/([^/]+)()$/;
const PROTOCOL_VERSION = /^v\d$/;
const SERVER_VERSION = /^(?:\/[^/]+)?\/version$/;

/**
 * The calls of `@libsql/client` and Python's `libsql-client`. Given `http://HOST:PORT/shop`, these leave `shop` out of
 * their requests, so all tenants would share the default database. The clients of version 3 keep the whole URL.
 */
const MAY_DROP_NAME = /^v[12]\//;
const NO_DATABASE =
  "the request names no database. End the client's URL with the database's name and a slash, as in http://HOST:PORT/app/, because @libsql/client drops whatever follows the last slash. If all clients use one database, you can start the node with --http-database app (QUORATE_HTTP_DATABASE) instead";

/**
 * Hrana over HTTP, versions 1 to 3, and libSQL's earlier protocol. `hasChosenDefault` says whether the operator has named
 * the database for URLs without one.
 */
export function hranaService(streams: HttpStreams, hasChosenDefault: boolean): Service {
  return (method, path) => {
    if (method === 'GET' && SERVER_VERSION.test(path)) return serverVersion;
    const [, database = '', call] = PATH.exec(path) ?? ONLY_NAME.exec(path) ?? [];
    if (call === undefined) return undefined;
    if (method === 'GET' && PROTOCOL_VERSION.test(call)) return isServed;
    const answer = CALLS[call];
    if (method !== 'POST' || answer === undefined) return undefined;
    return {
      type: 'sql',
      database,
      ifUnnamed: !hasChosenDefault && MAY_DROP_NAME.test(call) ? NO_DATABASE : undefined,
      answer: async (exchange) => {
        await answer(exchange, parseRecord(await exchange.body(), 'the body'), streams);
      },
    };
  };
}

/** Answers `GET /version` with a name, a number and a remark, which is the form that DBeaver parses. */
const serverVersion: Endpoint = {
  type: 'version',
  answer: async (exchange) => exchange.answer(200, 'text/plain', `Quorate ${VERSION} (Hrana 3)\n`),
};

/** Answers `GET /v2` and the like. */
const isServed: Endpoint = {
  type: 'version',
  answer: async (exchange) =>
    exchange.answer(200, 'text/plain', 'this protocol version is supported\n'),
};
