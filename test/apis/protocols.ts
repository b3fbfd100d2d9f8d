// What programs in other languages use: libSQL's protocol over HTTP and WebSocket, and dqlite's own.
import { WebSocket } from 'ws';
import type { Value } from '../../src/common/base/index.ts';
import {
  type ClientRequest,
  type ClientResponse,
  decodeClientResponse,
  encodeClientRequest,
  RowSetReader,
} from '../../src/common/wire/index.ts';
import { type Credentials, httpRequest } from '../support/launch/http-request.js';
import { RawClient } from '../support/raw-client.ts';
import type { Answer, Api } from './api.ts';

interface HranaValue {
  readonly type: string;
  readonly value?: string | number;
}

interface HranaResult {
  readonly cols: readonly { readonly name: string }[];
  readonly rows: readonly (readonly HranaValue[])[];
  readonly affected_row_count: number;
}

interface HranaError {
  readonly message: string;
  readonly code: string;
}

function answerOf({ cols, rows, affected_row_count }: HranaResult): Answer {
  return {
    columns: cols.map(({ name }) => name),
    rows: rows.map((row) =>
      row.map(({ type, value = null }) => (type === 'integer' ? Number(value) : value)),
    ),
    rowsAffected: affected_row_count,
  };
}

const failed = ({ message, code }: HranaError): Error =>
  Object.assign(new Error(message), { code });

/** Requests over HTTP: each on a stream of its own, or all on one. */
function httpApi(name: string, address: string, credentials: Credentials, keeps: boolean): Api {
  return {
    name,
    sparesOthers: true,
    open: async (database) => {
      let baton: string | null = null;
      const send = async (...requests: readonly object[]) => {
        const response = await httpRequest(`${address}/${database}/v3/pipeline`, {
          ...credentials,
          body: JSON.stringify({ baton, requests }),
        });
        // biome-ignore lint/suspicious/noExplicitAny: whatever came
        const body: any = JSON.parse(response.text);
        if (response.status !== 200) throw failed(body);
        baton = body.baton;
        return body.results;
      };
      return {
        run: async (sql) => {
          const close = keeps ? [] : [{ type: 'close' }];
          const [{ response, error }] = await send({ type: 'execute', stmt: { sql } }, ...close);
          if (error !== undefined) throw failed(error);
          return answerOf(response.result);
        },
        close: async () => {
          if (baton !== null) await send({ type: 'close' });
        },
      };
    },
  };
}

/** One stream over a WebSocket. */
function socketApi(address: string, { tls, token }: Credentials): Api {
  return {
    name: 'WebSocket',
    sparesOthers: true,
    open: async (database) => {
      const socket = new WebSocket(`${tls ? 'wss' : 'ws'}://${address}/${database}`, 'hrana3', tls);
      const heard = new Map<number, (message: Record<string, never>) => void>();
      await new Promise<void>((resolve, reject) => {
        socket.on('error', reject);
        socket.on('message', (data) => {
          const message = JSON.parse(String(data));
          if (message.type === 'hello_ok') resolve();
          else heard.get(message.request_id)?.(message);
        });
        socket.on('open', () => socket.send(JSON.stringify({ type: 'hello', jwt: token ?? null })));
      });
      let last = 0;
      const ask = async (request: object): Promise<{ readonly result: HranaResult }> => {
        const id = ++last;
        const answer = new Promise<Record<string, never>>((resolve) => heard.set(id, resolve));
        socket.send(JSON.stringify({ type: 'request', request_id: id, request }));
        const { response, error } = await answer;
        if (error !== undefined) throw failed(error);
        return response;
      };
      await ask({ type: 'open_stream', stream_id: 1 });
      return {
        run: async (sql) =>
          answerOf((await ask({ type: 'execute', stream_id: 1, stmt: { sql } })).result),
        close: async () => {
          if (socket.readyState !== socket.OPEN) return;
          await ask({ type: 'close_stream', stream_id: 1 });
          socket.close();
        },
      };
    },
  };
}

const NAMES: Readonly<Record<number, string>> = {
  1: 'SQLITE_ERROR',
  // The server has ended the transaction, and waits until its client takes notice.
  4: 'TX_ABORTED',
  19: 'SQLITE_CONSTRAINT',
};
const HAS_ROWS = /^(?:select|with|pragma)|returning/;
const CHANGES = /^(?:insert|update|delete)/;
/** The protocol has no code for what SQLite would do. */
const REFUSED = 'PRAGMA foreign_keys = OFF has no effect inside a transaction';
/** What a server says to a query that has no columns. */
const NO_COLUMNS = 'not an error';

/** dqlite's protocol, as go-dqlite and the C client speak it. */
function dqliteApi(address: string, tls: Credentials['tls']): Api {
  return {
    name: 'dqlite',
    open: async (database) => {
      const client = await RawClient.connect(address, tls);
      client.send(Uint8Array.of(1, 0, 0, 0, 0, 0, 0, 0));
      const next = async (afterQuery: boolean): Promise<ClientResponse> => {
        const message = await client.next();
        if (message === undefined) throw new Error('the server has hung up');
        return decodeClientResponse(message.type, message.body, { afterQuery });
      };
      const ask = async (request: ClientRequest): Promise<ClientResponse> => {
        client.send(encodeClientRequest(request));
        const response = await next(request.type === 'query-sql');
        if (response.type !== 'failure' || response.message === NO_COLUMNS) return response;
        const isRefused = response.message.startsWith(REFUSED);
        const name = NAMES[response.code & 255] ?? `SQLITE_${response.code}`;
        const code = isRefused ? 'DROP_CASCADES' : name;
        throw Object.assign(new Error(response.message), { code });
      };
      await ask({ type: 'open', name: database, flags: 0n, vfs: 'volatile' });
      return {
        run: async (sql) => {
          const sent = { db: 0n, sql, schema: 0, parameters: [] };
          let response = await ask({
            type: HAS_ROWS.test(sql) ? 'query-sql' : 'exec-sql',
            ...sent,
          });
          if (response.type === 'failure') response = await ask({ type: 'exec-sql', ...sent });
          if (response.type === 'result') {
            const rowsAffected = CHANGES.test(sql) ? Number(response.rowsAffected) : undefined;
            return { rows: [], rowsAffected };
          }
          const rows: Value[][] = [];
          let columns: readonly string[] = [];
          for (; response.type === 'rows'; response = await next(true)) {
            const reader = new RowSetReader(response.body);
            ({ columns } = reader);
            for (let row = reader.next(); row !== undefined; row = reader.next()) rows.push(row);
            if (reader.end === 'done') break;
          }
          return { columns, rows };
        },
        close: async () => client.close(),
      };
    },
  };
}

/** dqlite's protocol has no tokens, so with TLS its client needs `certificate`. */
export function protocolApis(
  node: string,
  http: string,
  credentials: Credentials = {},
  certificate?: Credentials['tls'],
): readonly Api[] {
  return [
    httpApi('HTTP, single calls', http, credentials, false),
    httpApi('HTTP, one stream', http, credentials, true),
    socketApi(http, credentials),
    dqliteApi(node, certificate),
  ];
}
