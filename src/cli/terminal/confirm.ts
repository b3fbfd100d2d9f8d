import { once } from 'node:events';
import process from 'node:process';
import { createInterface } from 'node:readline';

/** Asks a question on the terminal. Resolves to the line that is typed, or to '' after Ctrl-D or an abort. */
export async function answerTo(question: string, signal?: AbortSignal): Promise<string> {
  process.stderr.write(question);
  // The terminal itself edits the line, so that Ctrl-C stays a signal.
  const lines = createInterface({ input: process.stdin, terminal: false, signal });
  let answer: string | undefined;
  lines.once('line', (line) => {
    answer = line;
    lines.close();
  });
  await once(lines, 'close');
  if (answer === undefined) process.stderr.write('\n');
  return answer?.trim() ?? '';
}
