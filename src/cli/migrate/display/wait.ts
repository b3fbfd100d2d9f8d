import { printable } from '../../../common/base/index.ts';
import {
  type CommandTarget,
  type MigrationProblem,
  migrateLine,
  type Wait,
  waitProblem,
} from '../../../migrations/index.ts';

/** Returns lines that name the instances blocking a migration, and the commands that would unblock it. */
export function waitLines(wait: Wait, target: CommandTarget): readonly string[] {
  return problemLines(waitProblem(wait, target));
}

export function problemLines({ text, details, commands }: MigrationProblem): readonly string[] {
  const indented = [...details, ...commands.map((line) => `$ ${line}`)].map((line) => `  ${line}`);
  return [text, ...indented].map(printable);
}

/** Returns the reason why a migration waits, and the commands that would unblock it, for JSON output. */
export function waitJson(wait: Wait, target: CommandTarget): object {
  const commands = wait.commands.map((words) => migrateLine(words, wait.namespace, target));
  return { ...wait, commands };
}

/** Returns a time in UTC, to the second, in a form that `restore --at` accepts; '' for 0. */
export function timeText(ms: number): string {
  return ms > 0 ? `${new Date(ms).toISOString().slice(0, 19)}Z` : '';
}
