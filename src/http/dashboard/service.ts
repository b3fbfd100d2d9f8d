import type { HttpContext } from '../context.ts';
import type { Exchange } from '../exchange.ts';
import { HttpError } from '../http-error.ts';
import { parseQuestion } from '../question.ts';
import type { Endpoint, Service } from '../service.ts';
import type { Call, DashboardOptions } from './call.ts';
import { assignRole, clusterReporter, reportActivity, transferLeadership } from './cluster.ts';
import { reportMigrations } from './migrations.ts';
import type { Past } from './past.ts';
import { reportSql } from './sql.ts';
import { reportSizes, reportTables } from './tables.ts';
import { Tickets } from './tickets.ts';

const ROOT = '/dashboard/';
const API = `${ROOT}api/`;

/** The dashboard: its page, and the calls that the page makes. */
export function dashboardService(
  options: DashboardOptions,
  past: Past,
  context: HttpContext,
): Service {
  const dashboard = { ...context, ...options };
  const tickets = new Tickets(context.clock);
  const calling = (call: Call): Endpoint => ({
    needs: 'node',
    async answer(exchange) {
      const question = await parseQuestion(exchange);
      json(exchange, await exchange.whileWaiting((signal) => call(question, dashboard, signal)));
    },
  });
  const endpoints: Readonly<Record<string, Endpoint>> = {
    cluster: calling(clusterReporter()),
    activity: calling(reportActivity),
    past: calling(async () => ({ list: past.list })),
    tables: calling(reportTables),
    sizes: calling(reportSizes),
    migrations: calling(reportMigrations),
    sql: calling(reportSql),
    assign: calling(assignRole),
    transfer: calling(transferLeadership),
    ticket: {
      needs: 'node',
      answer: async (exchange) => json(exchange, { ticket: tickets.issue(exchange.token ?? '') }),
    },
    enter: {
      needs: 'public',
      answer: async (exchange) => {
        const token = tickets.redeem((await parseQuestion(exchange)).text('ticket'));
        if (token === undefined) throw new HttpError(401, 'UNAUTHORIZED', OLD_TICKET);
        json(exchange, { token });
      },
    },
  };
  return (method, path) => {
    if (method === 'POST' && path.startsWith(API)) {
      const name = path.slice(API.length);
      return Object.hasOwn(endpoints, name) ? guarded(endpoints[name], context) : undefined;
    }
    if (method !== 'GET') return undefined;
    if (path === '/' || path === '/dashboard') return toPage;
    return path.startsWith(ROOT) ? options.files.endpoint(path.slice(ROOT.length)) : undefined;
  };
}

const OLD_TICKET =
  'this link was used before, or is older than a minute: run quorate dashboard again';

const toPage: Endpoint = {
  needs: 'public',
  answer: async (exchange) => exchange.send(302, { location: ROOT }, ''),
};

/** Accepts calls only from the page itself. Browsers do not let other pages send JSON here, or read the answer. */
function guarded(endpoint: Endpoint, { access }: HttpContext): Endpoint {
  return {
    needs: endpoint.needs,
    async answer(exchange) {
      access.checkHost(exchange.request);
      const { 'content-type': type = '' } = exchange.request.headers;
      if (!/^application\/json\b/i.test(type)) {
        throw new HttpError(415, 'BAD_REQUEST', 'the dashboard is asked with JSON');
      }
      await endpoint.answer(exchange);
    },
  };
}

/** Throws HttpError if too many answers wait for slow clients. */
function json(exchange: Exchange, value: object): void {
  const text = JSON.stringify(value);
  if (!exchange.share.take(text.length)) {
    throw new HttpError(503, 'OVERLOADED', 'too many requests and answers are under way');
  }
  exchange.answer(200, 'application/json', text);
}
