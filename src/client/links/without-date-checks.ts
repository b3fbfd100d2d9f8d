import { decodeSteps, encodeSteps } from '../../common/drafts/index.ts';
import { CHECKS_DATES, type StatementText } from '../../common/wire/index.ts';
import type { RunRequest } from './link.ts';
import { withDefaultDate } from './statement-context.ts';

/* A node of 0.8.0 does not know `hasDefaultDate`, and would end the connection. Delete this file in 0.10.0. */

/** Returns the request for a node with these features. An older one binds every `Date` without a check. */
export function withKnownChecks(run: RunRequest, features: number): RunRequest {
  if ((features & CHECKS_DATES) !== 0) return run;
  const { statements, steps } = run;
  if (steps === undefined) return { ...run, statements: statements.map(unchecked) };
  const encoded = encodeSteps(decodeSteps(steps.steps).map(unchecked));
  return { ...run, steps: { ...steps, steps: encoded } };
}

function unchecked<T extends StatementText>(statement: T): T {
  const { parameters } = statement;
  if (parameters.context?.hasDefaultDate !== true) return statement;
  return { ...statement, parameters: withDefaultDate(parameters, false) };
}
