import { on } from 'node:events';
import { appendFileSync, readFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { foldCase } from '../../common/sql/index.ts';
import type { CommandInput } from '../../settings/index.ts';
import { missingDatabaseHint, whyNoLeader } from '../database-hints.ts';
import { withTlsOptions } from '../terminal/suggested-commands.ts';
import { BackupConnection } from './backup-connection.ts';
import { runCommand } from './commands/commands.ts';
import { onOneLine } from './input/lines.ts';
import { Script, TYPED } from './script.ts';
import { describeError, nextStep } from './script-errors.ts';
import type { ShellSession } from './shell-session.ts';

const HISTORY_LINES = 1000;
/** Commands that other shells accept without a leading dot. No SQL statement begins with these words. */
const BARE_COMMAND = /^\s*(exit|quit|help)\s*;?\s*$/i;

/** Reads statements and commands from a terminal until its end, or until `stop` is aborted. */
export async function interact(
  session: ShellSession,
  input: NodeJS.ReadStream,
  output: NodeJS.WriteStream,
  commandLine?: CommandInput,
  stop?: AbortSignal,
): Promise<void> {
  const { name } = session.source;
  // Check the cluster before readline starts, because input that is typed during the check would otherwise be lost.
  const greeting = await greetingOf(session);
  const lines = createInterface({
    input,
    output,
    terminal: true,
    history: readHistory(),
    historySize: HISTORY_LINES,
  });
  for (const line of greeting) session.output.line(line);
  let script = new Script(TYPED, session, runCommand);
  let typed: string[] = [];
  let running: AbortController | undefined;
  // Ctrl-D closes the input at once, while the lines before it may still be running.
  let isClosed = false;
  lines.once('close', () => {
    isClosed = true;
  });
  stop?.addEventListener('abort', () => {
    session.hasQuit = true;
    running?.abort();
    lines.close();
  });
  const prompt = (): void => {
    if (isClosed) return;
    lines.setPrompt(script.isBetweenStatements ? `${name}> ` : '   ...> ');
    lines.prompt();
  };
  lines.on('SIGINT', () => {
    output.write('\n');
    if (running !== undefined) {
      running.abort();
      return;
    }
    script = new Script(TYPED, session, runCommand);
    typed = [];
    prompt();
  });
  prompt();
  // Use `on`, because readline's own iterator loses lines that arrive while a statement runs.
  for await (const [line] of on(lines, 'line', { close: ['close'] })) {
    typed.push(line);
    running = new AbortController();
    session.signal = running.signal;
    try {
      const bare = script.isBetweenStatements ? BARE_COMMAND.exec(line)?.[1] : undefined;
      await script.add([bare === undefined ? line : `.${foldCase(bare)}`], typed.length);
    } catch (error) {
      script = new Script(TYPED, session, runCommand);
      console.error(`Error: ${withTlsOptions(describeError(error), commandLine)}`);
      const step = nextStep(error, session.inTransaction);
      if (step !== '') console.error(step);
    }
    running = undefined;
    if (script.isBetweenStatements) {
      rememberLine(onOneLine(typed.join('\n')).trim());
      typed = [];
    }
    if (session.hasQuit) break;
    prompt();
  }
  lines.close();
  if (session.inTransaction) {
    console.error('The open transaction was rolled back, so none of its changes were saved.');
  }
}

async function greetingOf({ source }: ShellSession): Promise<string[]> {
  if (source instanceof BackupConnection)
    return [`Opened ${source.state}, read-only. .help lists the commands.`];
  const reason = await whyNoLeader(source);
  if (reason !== undefined)
    return [
      `Not connected yet: ${reason}. Statements wait for a leader; .help lists the commands.`,
    ];
  const missing = await missingDatabaseHint(source);
  const connected = `Connected to database ${source.name}. .help lists the commands.`;
  return missing === undefined ? [connected] : [connected, missing];
}

function historyPath(): string {
  return join(homedir(), '.quorate_history');
}

function readHistory(): string[] {
  try {
    const lines = readFileSync(historyPath(), 'utf8').split('\n').filter(Boolean);
    return lines.slice(-HISTORY_LINES).reverse();
  } catch {
    return [];
  }
}

function rememberLine(text: string): void {
  if (text === '') return;
  try {
    appendFileSync(historyPath(), `${text}\n`, { mode: 0o600 });
  } catch {
    // Ignore the error: a read-only home directory only means that no history is saved.
  }
}
