import { randomBelow, SeededRandom } from '../../../src/common/base/index.ts';

/** One transfer of test/interop/all-or-nothing/bank.mjs. */
export interface BankRequest {
  readonly text: string;
  readonly amount: number;
  readonly end: 'commit' | 'rollback' | 'failed commit';
  readonly isRetried: boolean;
  /** Whether the request causes a failover, and waits for it inside its transaction or goes on beside it. */
  readonly failover: 'inside' | 'beside' | undefined;
}

/** What the tables hold. */
export interface BankState {
  readonly receipts: readonly string[];
  readonly balances: readonly number[];
}

const COUNT = 60;
const ENDS = ['commit', 'commit', 'commit', 'commit', 'rollback', 'failed commit'] as const;

export function drawRequests(seed: number): BankRequest[] {
  const random = new SeededRandom(seed);
  const below = (limit: number): number => randomBelow(random, limit);
  const failovers = new Map<number, BankRequest['failover']>([
    [5 + below(10), 'inside'],
    [25 + below(10), 'beside'],
  ]);
  return Array.from({ length: COUNT }, (_, i) => ({
    text: `receipt ${i}`,
    amount: 1 + below(1_000),
    end: failovers.has(i) ? 'commit' : ENDS[below(ENDS.length)],
    isRetried: below(2) === 0,
    failover: failovers.get(i),
  }));
}

/** Returns the state in which exactly these requests have taken effect, each once and wholly. */
export function stateAfter(requests: readonly BankRequest[]): BankState {
  const total = requests.reduce((sum, { amount }) => sum + amount, 0);
  return { receipts: requests.map(({ text }) => text).sort(), balances: [-total, total] };
}
