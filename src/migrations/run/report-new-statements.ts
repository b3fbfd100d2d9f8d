import { ignoreFailure } from '../../common/base/index.ts';
import type { Instance } from './reconciliation.ts';

/** An application that generates ever new statements sends at most this many extra reports per `PERIOD_MS`. */
const REPORTS_MAX = 500;
const PERIOD_MS = 60_000;
const TIMEOUT_MS = 2_000;

/**
 * Reports a statement to the leader as soon as the application first uses it, so that a migration which begins a moment
 * later is checked against it. The statement does not wait for the report. A report that fails is not
 * repeated: the next registration carries the same statements.
 */
export function reportNewStatements({ client, participant, clock, closing }: Instance): void {
  const sent = client.access.declared?.sent;
  if (sent === undefined) return;
  let waiting: string[] = [];
  let reports = 0;
  let periodBegan = clock.now();

  function send(): void {
    const statements = { all: false, texts: waiting.map((sql) => ({ sql, ageMs: 0 })) };
    waiting = [];
    const declaration = client.access.declared?.declaration;
    const call = { timeoutMs: TIMEOUT_MS, signal: closing.signal };
    void client
      .ask({ op: 'sent', participant, declaration, statements }, call)
      .catch(ignoreFailure);
  }

  const onFirstUse = (sql: string): void => {
    if (clock.now() - periodBegan >= PERIOD_MS) [periodBegan, reports] = [clock.now(), 0];
    if (waiting.length === 0) {
      if (reports >= REPORTS_MAX) return;
      reports++;
      // The statements of one batch or script share a report.
      void Promise.resolve().then(send);
    }
    waiting.push(sql);
  };
  sent.onFirstUse = onFirstUse;
  // The list of statements outlasts this instance, and another one may have taken it over.
  closing.signal.addEventListener('abort', () => {
    if (sent.onFirstUse === onFirstUse) sent.onFirstUse = undefined;
  });
}
