import type { ShellSession } from '../session.ts';

/** Commands by name and arguments, as the help shows them: '.read FILE'. */
export type ShellCommands = Readonly<Record<string, ShellCommand>>;

export interface ShellCommand {
  readonly help: string;
  /** Throws UsageError for words that it does not know. */
  readonly run: (session: ShellSession, words: readonly string[]) => Promise<void> | void;
}
