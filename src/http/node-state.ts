import { whyNotReady } from '../common/base/index.ts';
import { CONTENT_TYPES, exposition, formatFor, nodeMetrics } from '../common/metrics/index.ts';
import type { NodeAccess } from './http-context.ts';
import type { Endpoint, Service } from './service.ts';

/**
 * Status endpoints. `/healthz`: the process answers. `/readyz`: this instance may replace an older one; for rolling
 * deployments. `/serving`: it answers requests; for load balancers. `/available`: for Kubernetes, which has one probe
 * for both. Each returns the reason if the answer is no.
 * `/quorate/measurements`: measurements as JSON. `/metrics`: the same for Prometheus.
 */
export function nodeStateService(
  node: Pick<NodeAccess, 'readiness' | 'whyUnavailable' | 'measurements'>,
): Service {
  const alive = healthCheck(async () => '');
  const endpoints: Readonly<Record<string, Endpoint>> = {
    '/healthz': alive,
    // Path that tools for libSQL use.
    '/health': alive,
    '/readyz': healthCheck(async () => whyNotReady(await node.readiness())),
    '/serving': healthCheck(async () => (await node.readiness()).reason),
    '/available': healthCheck(node.whyUnavailable),
    '/quorate/measurements': {
      type: 'metrics',
      answer: async (exchange) => exchange.json(await node.measurements()),
    },
    '/metrics': {
      type: 'metrics',
      answer: async (exchange) => {
        const format = formatFor(exchange.request.headers.accept ?? '');
        const text = exposition(nodeMetrics(await node.measurements()), format);
        exchange.answer(200, CONTENT_TYPES[format], text);
      },
    },
  };
  return (method, path) => (method === 'GET' ? endpoints[path] : undefined);
}

function healthCheck(problem: () => Promise<string>): Endpoint {
  return {
    type: 'health',
    answer: async (exchange) => {
      const reason = await problem();
      exchange.answer(reason === '' ? 200 : 503, 'text/plain', `${reason || 'ok'}\n`);
    },
  };
}
