import { Exchange } from './exchange.ts';
import { mayWait, type RequestWindow } from './request-window.ts';

/** Says why a request is still queued on its connection, for its TIMEOUT. */
export function describeWait(
  { sender, database }: Exchange,
  window: RequestWindow,
  address: string,
  isProbing: boolean,
): string {
  if (window.isHeld(sender.kind, database))
    return `the request is queued behind earlier writes, which the previous connection to ${address} has not answered`;
  const unread = unreadStreams(window).length;
  const text = `the request is queued behind ${window.unanswered} unanswered requests on the connection to ${address}`;
  if (unread > 0)
    return `${text}, ${unread} of which are streams whose rows the application is not reading`;
  if (!mayWait(sender.kind) || isProbing) return text;
  return `${text}; if they wait for the write lock, "quorate status" shows whether one holder or a long queue is the cause`;
}

/** Returns the queries in flight whose rows the application has left unread. */
export function unreadStreams(window: RequestWindow): readonly Exchange[] {
  const exchanges = window.all().filter((each) => each instanceof Exchange);
  return exchanges.filter(({ unreadSince }) => unreadSince !== undefined);
}
