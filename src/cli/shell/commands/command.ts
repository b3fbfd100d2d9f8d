import type { ShellSession } from '../session.ts';

/** Commands by name and arguments, as the help shows them: '.read FILE'. */
export type ShellCommands = Readonly<Record<string, ShellCommand>>;

export interface ShellCommand {
  readonly help: string;
  /** Runs the dot command. Throws UsageError for invalid arguments. */
  readonly run: (session: ShellSession, words: readonly string[]) => Promise<void> | void;
}
