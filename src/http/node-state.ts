import { CONTENT_TYPES, exposition, formatFor, nodeMetrics } from '../common/metrics/index.ts';
import { type CheckName, InstanceChecks } from '../health/index.ts';
import type { NodeAccess } from './http-context.ts';
import type { Endpoint, Service } from './service.ts';

/** Status endpoints: the health checks, measurements as JSON at `/quorate/measurements`, and for Prometheus at `/metrics`. */
export function nodeStateService(node: NodeAccess): Service {
  const checks = new InstanceChecks(node, node.clock);
  const healthCheck = (name: CheckName): Endpoint => ({
    type: 'health',
    answer: async (exchange) => {
      const { status, text } = await checks.answer(name, () => exchange.mayMonitor());
      exchange.answer(status, 'text/plain', text);
    },
  });
  const endpoints: Readonly<Record<string, Endpoint>> = {
    '/healthz': healthCheck('healthz'),
    // Path that tools for libSQL use.
    '/health': healthCheck('healthz'),
    '/readyz': healthCheck('readyz'),
    '/serving': healthCheck('serving'),
    '/available': healthCheck('available'),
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
