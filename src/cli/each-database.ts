import { type EachDatabaseOptions, forEachDatabase } from '../app/index.ts';
import { namesText, printable, QuorateError } from '../common/base/index.ts';
import type { ClusterDatabase } from '../migrations/index.ts';
import type { CommandInput } from '../settings/index.ts';
import { stoppable } from './terminal/interrupt.ts';
import { printResult } from './terminal/output.ts';
import { ProgressLine } from './terminal/progress-line.ts';

const REASONS_SHOWN = 20;

export function isPattern(name: string): boolean {
  return name.includes('*');
}

/**
 * Calls `run` for every database that matches a pattern, shows progress, and lists the databases that failed. Ctrl-C
 * aborts the running calls. Resolves to the exit code: 0 all done, 1 some failed, 130 stopped. `summary` returns the
 * text for the databases that are done; by default it is their number.
 */
export async function runEach(
  input: CommandInput,
  options: EachDatabaseOptions,
  pastTenseVerb: string,
  run: (database: ClusterDatabase, signal: AbortSignal) => Promise<unknown>,
  summary?: () => string,
): Promise<number> {
  const line = new ProgressLine();
  let soFar = 'no databases were';
  const progress: EachDatabaseOptions['progress'] = ({ finished, failed, total }) => {
    soFar = `${finished - failed} of ${total} databases were`;
    const failures = failed === 0 ? '' : `, ${failed} failed`;
    line.show(() => `${finished} of ${total} databases${failures}`);
  };
  const runAll = async (signal: AbortSignal): Promise<number> => {
    const all = forEachDatabase({ ...options, signal, progress }, (each) => run(each, signal));
    const { done, failed } = await all.finally(() => line.clear());
    if (done.size + failed.size === 0) {
      throw new QuorateError('DATABASE_NOT_FOUND', `no database matches ${options.databases}`);
    }
    const reasons = [...failed].map(([name, error]) => [name, reasonOf(error)] as const);
    const json = { done: Object.fromEntries(done), failed: Object.fromEntries(reasons) };
    printResult(input, json, () => summary?.() ?? `${pastTenseVerb} ${done.size} databases`);
    for (const each of failuresOf(reasons)) console.error(printable(`quorate: ${each}`));
    return failed.size === 0 ? 0 : 1;
  };
  return await stoppable(runAll, () => `${soFar} ${pastTenseVerb}`);
}

/** Groups failures by reason. Returns one line per reason, with the names of the affected databases. */
function failuresOf(reasons: readonly (readonly [name: string, reason: string])[]): string[] {
  const byReason = new Map<string, string[]>();
  for (const [name, text] of reasons) {
    const reason = text.replace(/[\w.-]+/g, (word) => (word === name ? 'DATABASE' : word));
    byReason.set(reason, [...(byReason.get(reason) ?? []), name]);
  }
  const lines = [...byReason].map(([reason, names]) => `${namesText(names)}: ${reason}`);
  const hidden = lines.splice(REASONS_SHOWN).length;
  return hidden === 0
    ? lines
    : [...lines, `${hidden} more errors are not shown; use --json to see all of them`];
}

function reasonOf(error: Error): string {
  return error instanceof QuorateError ? `${error.code}: ${error.message}` : error.message;
}
