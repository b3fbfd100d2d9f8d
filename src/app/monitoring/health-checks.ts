import { QuorateError, type Readiness } from '../../common/base/index.ts';
import { digestOf } from '../../common/migration-rules/index.ts';
import { systemClock } from '../../common/platform/index.ts';
import { bearerToken } from '../../common/rights/index.ts';
import {
  type CheckAnswer,
  type CheckedInstance,
  InstanceChecks,
  isCheckName,
} from '../../health/index.ts';
import type { HealthChecks, HealthChecksOptions } from './health-check-types.ts';

/** Time limit of a health check, in ms. It outlasts an ordinary failover. */
export const PROBE_MS = 2_000;

const HEADERS = { 'content-type': 'text/plain', 'cache-control': 'no-store' };
const NOT_FOUND: CheckAnswer = {
  status: 404,
  text: 'the path must end in /healthz, /serving, /readyz or /available\n',
};

/** A node, or a database of `openDatabase`. The property is not part of their public types. */
export interface Checked {
  readonly checkedInstance: CheckedInstance;
}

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
  { tokens = [] }: HealthChecksOptions = {},
): HealthChecks {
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
  const listener: HealthChecks['listener'] = async ({ url = '', headers }, response) => {
    const { status, text } = await answer(url, headers.authorization);
    response.writeHead(status, HEADERS);
    response.end(text);
  };
  return Object.assign(handler, { listener });
}

function isChecked(source: unknown): source is Checked {
  return 'checkedInstance' in Object(source);
}

/** `whyUnavailable` of an instance that is no member, and so need not stay available for the others' sake. */
export async function whyUnhealthy({ unhealthy = '' }: Readiness): Promise<string> {
  return unhealthy;
}
