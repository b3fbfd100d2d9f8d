import type { HttpContext } from '../http-context.ts';
import type { JsonRequest } from '../json-request.ts';

/** Handles one API call of the dashboard page. `signal` is aborted if the page cancels the call. */
export type Call = (
  request: JsonRequest,
  context: HttpContext,
  signal: AbortSignal,
) => Promise<object>;

/** Whether both the node's options and the caller's token allow changes through the dashboard. */
export function mayChange({ caller }: JsonRequest, { dashboard }: HttpContext): boolean {
  return dashboard === 'write' && !caller.rights.readOnly;
}
