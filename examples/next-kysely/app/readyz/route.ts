import { database } from '../../db';

/** Whether a rolling deploy may go on to the next instance. */
export async function GET(): Promise<Response> {
  const { state, reason, unhealthy } = await database.readiness();
  const status = state === 'not-ready' || unhealthy ? 503 : 200;
  return new Response(unhealthy ?? reason, { status });
}
