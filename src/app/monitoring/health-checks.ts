import { QuorateError, refuseUnknownOptions } from '../../common/base/index.ts';
import type { Readiness } from '../../common/base/public.ts';
import { digestOf } from '../../common/migration-rules/index.ts';
import { systemClock } from '../../common/platform/index.ts';
import { bearerToken } from '../../common/rights/index.ts';
import { type CheckAnswer, InstanceChecks, isCheckName } from '../../health/index.ts';
import { isChecked } from './checked.ts';

const HEADERS = { 'content-type': 'text/plain', 'cache-control': 'no-store' };
const NOT_FOUND: CheckAnswer = {
  status: 404,
  text: 'the path must end in /healthz, /serving, /readyz or /available\n',
};

/** Options of `healthChecks`. */
export interface HealthChecksOptions {
  /**
   * A caller that sends one of these as `Authorization: Bearer TOKEN` is told why a check fails. Undefined and empty ones
   * are ignored, so you can pass a variable that is not always set. Default: none, and only the log has the reason.
   */
  readonly tokens?: readonly (string | undefined)[] | undefined;
}

/** A handler for the request and response of `node:http`, and so of Express. */
export type HealthListener = (
  request: {
    readonly url?: string | undefined;
    readonly headers: { readonly authorization?: string | undefined };
  },
  response: {
    writeHead(status: number, headers: Record<string, string>): unknown;
    end(text: string): unknown;
  },
) => Promise<void>;

/** The result of `healthChecks`: a Fetch handler, as Hono and Next.js take one. `listener` does the same for `node:http`. */
export type HealthChecks = ((request: Request) => Promise<Response>) & {
  readonly listener: HealthListener;
};

/**
 * Returns a Fetch handler that answers the [health checks](docs/operate/health-checks.md) on your application's port, for
 * a node or for the database from `openDatabase`. The last part of a request's path chooses the check: `healthz`,
 * `serving`, `readyz` or `available`. The status is 200 or 503.
 *
 * The reason for a failure can name a tenant and quote a row. So it goes to the log, and only a caller with one of `tokens`
 * gets it in the answer. Throws INVALID_ARGUMENT for any other source.
 * @example
 * const health = healthChecks(database);
 * app.get('/health/*', (c) => health(c.req.raw)); // Hono
 * app.get('/health/:check', health.listener); // Express
 */
export function healthChecks(
  source: { readiness(): Promise<Readiness> },
  options: HealthChecksOptions = {},
): HealthChecks {
  refuseUnknownOptions('healthChecks()', options, ['tokens']);
  const { tokens = [] } = options;
  if (!isChecked(source)) {
    throw new QuorateError(
      'INVALID_ARGUMENT',
      'healthChecks needs the node from startNode, or the database from openDatabase',
    );
  }
  const checks = new InstanceChecks(source.checkedInstance, systemClock);
  // Digests are compared, so that timing reveals nothing about a token.
  const digests = new Set(tokens.flatMap((token) => (token ? digestOf(token.trim()) : [])));
  const answer = async (url: string, authorization: string | undefined): Promise<CheckAnswer> => {
    const [path] = url.split('?');
    const name = path.split('/').findLast((part) => part !== '') ?? '';
    if (!isCheckName(name)) return NOT_FOUND;
    const token = bearerToken(authorization);
    return await checks.answer(
      name,
      async () => token !== undefined && digests.has(digestOf(token)),
    );
  };
  const handler = async ({ url, headers }: Request): Promise<Response> => {
    const { status, text } = await answer(url, headers.get('authorization') ?? undefined);
    return new Response(text, { status, headers: HEADERS });
  };
  const listener: HealthListener = async ({ url = '', headers }, response) => {
    const { status, text } = await answer(url, headers.authorization);
    response.writeHead(status, HEADERS);
    response.end(text);
  };
  return Object.assign(handler, { listener });
}
