import { createInterface } from 'node:readline/promises';
import { printable } from '../common/base/index.ts';
import { type Command, type CommandInput, UsageError } from './command.ts';
import { CONNECTION_OPTIONS, connectionOf, withDatabase } from './connection.ts';
import { waitingFor } from './patience.ts';

export const deleteCommand: Command = {
  name: 'delete',
  summary: 'delete a database with all its data',
  usage: 'quorate delete -s HOST:PORT,… DATABASE [--yes]',
  description:
    'Deletes the database on all members, after a question. Backups that were made before keep it.\n' +
    'A program that goes on using the name finds an empty database.',
  options: { ...CONNECTION_OPTIONS, '--yes': 'do not ask' },
  examples: ['quorate delete -s 127.0.0.1:9001 customer-17'],
  run: runDelete,
};

async function runDelete(input: CommandInput): Promise<number> {
  const connection = connectionOf(input);
  const [name] = input.words(1, 'name the database to delete');
  if (!input.has('yes') && !(await isConfirmed(name))) {
    console.error('nothing was deleted');
    return 1;
  }
  await withDatabase({ ...connection, database: name }, (database) =>
    waitingFor(connection.servers, () => database.deleteDatabase()),
  );
  console.log(`deleted ${printable(name)}`);
  return 0;
}

async function isConfirmed(name: string): Promise<boolean> {
  if (!process.stdin.isTTY) {
    throw new UsageError('there is no terminal for a question: add --yes to delete the database');
  }
  const terminal = createInterface({ input: process.stdin, output: process.stderr });
  try {
    const question = `Delete ${printable(name)} with all its data, on all members? Type its name: `;
    return (await terminal.question(question)) === name;
  } finally {
    terminal.close();
  }
}
