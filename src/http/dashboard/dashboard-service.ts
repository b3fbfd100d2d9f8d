import type { HttpRequestType } from '../../common/rights/index.ts';
import type { PastMeasurements } from '../../dashboard/public.ts';
import type { Exchange } from '../exchange.ts';
import type { HttpContext } from '../http-context.ts';
import { BUFFERS_FULL, HttpError } from '../http-error.ts';
import { parseJsonRequest } from '../json-request.ts';
import type { Service } from '../service.ts';
import {
  assignRole,
  cancelEntry,
  clusterReporter,
  reportActivity,
  reportInProgress,
  transferLeadership,
} from './cluster-reporter.ts';
import type { Call } from './dashboard-call.ts';
import { migrationsReporter } from './migrations.ts';
import { sqlCalls } from './sql.ts';
import { reportSizes, reportTables } from './table-reports.ts';
import { Tickets } from './tickets.ts';

const API = '/dashboard/api/';

/** The name of a call. Each has an entry in the table of rights. */
type CallName<Type = HttpRequestType> = Type extends `dashboard/${infer Name}` ? Name : never;

/** Serves the JSON API that the dashboard page calls. */
export function dashboardService(context: HttpContext, past: readonly PastMeasurements[]): Service {
  const tickets = new Tickets(context.clock);
  const calls: Readonly<Record<CallName, Call>> = {
    cluster: clusterReporter(),
    activity: reportActivity,
    'in-progress': reportInProgress,
    cancel: cancelEntry,
    past: async () => ({ list: past }),
    tables: reportTables,
    sizes: reportSizes,
    migrations: migrationsReporter(),
    'local-migrations': migrationsReporter('local'),
    ...sqlCalls(),
    assign: assignRole,
    transfer: transferLeadership,
    ticket: async ({ caller }) => ({ ticket: tickets.issue(caller.token ?? '') }),
    enter: async (request) => {
      const token = tickets.redeem(request.text('ticket'));
      if (token === undefined) throw new HttpError(401, 'UNAUTHORIZED', OLD_TICKET);
      return { token };
    },
  };
  const isCall = (name: string): name is CallName => Object.hasOwn(calls, name);
  return (method, path) => {
    const name = path.slice(API.length);
    if (method !== 'POST' || !path.startsWith(API) || !isCall(name)) return undefined;
    return {
      type: `dashboard/${name}`,
      answer: (exchange) => answerCall(exchange, calls[name], context),
    };
  };
}

const OLD_TICKET =
  'this dashboard link has already been used, or is more than a minute old: run quorate dashboard again';

/** Accepts calls only from the page itself. Browsers do not let other pages send JSON here, or read the answer. */
async function answerCall(exchange: Exchange, call: Call, context: HttpContext): Promise<void> {
  context.access.checkHost(exchange.request);
  const { 'content-type': type = '' } = exchange.request.headers;
  if (!/^application\/json\b/i.test(type)) {
    throw new HttpError(
      415,
      'BAD_REQUEST',
      'requests to the dashboard API must have the content type application/json',
    );
  }
  const request = await parseJsonRequest(exchange);
  const answer = await exchange.whileWaiting((signal) => call(request, context, signal));
  const text = JSON.stringify(answer);
  // A response stays in memory until the client has read it, so count it against the HTTP server's memory limit.
  if (!exchange.share.take(text.length)) {
    throw new HttpError(503, 'OVERLOADED', BUFFERS_FULL);
  }
  exchange.answer(200, 'application/json', text);
}
