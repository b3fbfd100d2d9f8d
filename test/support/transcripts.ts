import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { expect, test } from 'vitest';

interface Conversation {
  run(command: string): string;
}

/**
 * Declares a test for each `.txt` file of a folder. A file is a conversation: a command, `----`, its results, an empty line.
 * REWRITE=1 writes the results anew; commit such a change only when you understand every difference.
 */
export function testTranscripts(directory: string, begin: () => Conversation): void {
  for (const name of readdirSync(directory).filter((file) => file.endsWith('.txt'))) {
    test(name, () => {
      const path = join(directory, name);
      const text = readFileSync(path, 'utf8');
      const answered = answer(text, begin());
      if (process.env.REWRITE) writeFileSync(path, answered);
      else expect(answered).toBe(text);
    });
  }
}

function answer(text: string, conversation: Conversation): string {
  const lines = text.split('\n');
  const out: string[] = [];
  for (let i = 0; i < lines.length; i++) {
    out.push(lines[i]);
    if (lines[i] === '' || lines[i].startsWith('#')) continue;
    const result = conversation.run(lines[i]);
    // A command without its answer yet is allowed while writing.
    if (lines[i + 1] === '----') {
      for (i++; lines[i + 1] !== undefined && lines[i + 1] !== ''; i++);
    }
    out.push('----', ...result.split('\n'));
    if (lines[i + 1] !== '') out.push('');
  }
  return out.join('\n');
}
