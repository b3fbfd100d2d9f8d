import { database } from '../../db';

/** Whether the load balancer may send requests to this instance. */
export async function GET(): Promise<Response> {
  const { state, reason } = await database.readiness();
  return new Response(reason, { status: state === 'serving' ? 200 : 503 });
}
