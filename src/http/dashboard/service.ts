import type { PastMeasurements } from '../../dashboard/public.ts';
import type { Access } from '../access.ts';
import type { HttpContext } from '../context.ts';
import type { Exchange } from '../exchange.ts';
import { HttpError } from '../http-error.ts';
import { parseQuestion } from '../question.ts';
import type { Service } from '../service.ts';
import type { Call } from './call.ts';
import { assignRole, clusterReporter, reportActivity, transferLeadership } from './cluster.ts';
import { reportMigrations } from './migrations.ts';
import { reportSql } from './sql.ts';
import { reportSizes, reportTables } from './tables.ts';
import { Tickets } from './tickets.ts';

const API = '/dashboard/api/';

type Reply = (exchange: Exchange) => Promise<object>;

/** Serves the JSON API that the dashboard page calls. */
export function dashboardService(context: HttpContext, past: readonly PastMeasurements[]): Service {
  const tickets = new Tickets(context.clock);
  const calling = (call: Call): Reply => {
    return async (exchange) => {
      const question = await parseQuestion(exchange);
      return await exchange.whileWaiting((signal) => call(question, context, signal));
    };
  };
  const replies: Readonly<Record<string, Reply>> = {
    cluster: calling(clusterReporter()),
    activity: calling(reportActivity),
    past: calling(async () => ({ list: past })),
    tables: calling(reportTables),
    sizes: calling(reportSizes),
    migrations: calling(reportMigrations),
    sql: calling(reportSql),
    assign: calling(assignRole),
    transfer: calling(transferLeadership),
    ticket: async ({ token = '' }) => ({ ticket: tickets.issue(token) }),
    enter: async (exchange) => {
      const token = tickets.redeem((await parseQuestion(exchange)).text('ticket'));
      if (token === undefined) throw new HttpError(401, 'UNAUTHORIZED', OLD_TICKET);
      return { token };
    },
  };
  return (method, path) => {
    const name = path.slice(API.length);
    if (method !== 'POST' || !path.startsWith(API) || !Object.hasOwn(replies, name))
      return undefined;
    // The call `enter` needs no token: it is how the browser gets one, in exchange for a one-time ticket.
    const needs = name === 'enter' ? 'public' : 'node';
    return { needs, answer: (exchange) => answerCall(exchange, replies[name], context.access) };
  };
}

const OLD_TICKET =
  'this link was used before, or is older than a minute: run quorate dashboard again';

/** Accepts calls only from the page itself. Browsers do not let other pages send JSON here, or read the answer. */
async function answerCall(exchange: Exchange, reply: Reply, access: Access): Promise<void> {
  access.checkHost(exchange.request);
  const { 'content-type': type = '' } = exchange.request.headers;
  if (!/^application\/json\b/i.test(type)) {
    throw new HttpError(415, 'BAD_REQUEST', 'the dashboard is asked with JSON');
  }
  const text = JSON.stringify(await reply(exchange));
  // A response stays in memory until the client has read it, so count it against the HTTP server's memory limit.
  if (!exchange.share.take(text.length)) {
    throw new HttpError(503, 'OVERLOADED', 'too many requests and answers are under way');
  }
  exchange.answer(200, 'application/json', text);
}
