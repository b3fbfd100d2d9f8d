import { parseTicket, type Ticket, type TicketRequest } from '../../common/drafts/index.ts';
import { Call } from '../call.ts';
import type { ClientContext } from '../client-context.ts';
import { JsonResponse, type RunRequest } from '../links/link.ts';
import { withoutParameters } from '../rows/values.ts';
import { dispatchSteps } from './step-requests.ts';

/** The leader has given the ticket up by then. */
const RETURN_MS = 1_000;

/** `begin` has the database and the declaration of the transaction. */
export async function takeTicket(
  context: ClientContext,
  begin: RunRequest,
  request: TicketRequest,
  call: Call,
): Promise<Ticket> {
  const answer = new JsonResponse();
  const run = { ...requestOf(begin, request), rows: answer.rows };
  await dispatchSteps(context, run, call, (leader) => leader.run(run, call));
  return parseTicket(answer.text);
}

/** Tells the leader that later replays need not wait for this ticket. Does not wait for the answer. */
export function returnTicket(
  context: ClientContext,
  begin: RunRequest,
  request: TicketRequest,
): void {
  const leader = context.tracker.leading;
  if (leader?.protocol !== 'extension') return;
  const call = new Call(context.deadlines, RETURN_MS);
  const finish = (): void => call.finish();
  leader.run(requestOf(begin, request), call).then(finish, finish);
}

/** A ticket is only a hint, so its answer needs no proof of leadership. */
function requestOf(begin: RunRequest, request: TicketRequest): RunRequest {
  const statements = [withoutParameters(JSON.stringify(request))];
  return { ...begin, kind: 'ticket', statements, write: false, consistency: 'local' };
}
