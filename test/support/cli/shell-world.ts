import { connect } from '../../../src/app/index.ts';
import { runCommand } from '../../../src/cli/shell/commands/commands.ts';
import { Output } from '../../../src/cli/shell/output/output.ts';
import { Script } from '../../../src/cli/shell/script.ts';
import { describeError } from '../../../src/cli/shell/script-errors.ts';
import { ShellSession } from '../../../src/cli/shell/shell-session.ts';
import type { TableMode } from '../../../src/cli/tables/table-options.ts';
import { startSingleNode } from '../single-node.ts';

/** What a text printed, and how it failed; '' when it did not. */
export interface Printed {
  readonly text: string;
  readonly error: string;
}

export interface ShellWorld {
  /** Runs a text as standard input, in a shell of its own on a database. */
  run(database: string, text: string | Uint8Array, mode?: TableMode): Promise<Printed>;
  /** Connects to a database, as an application would. */
  connect(database: string): ReturnType<typeof connect>;
  close(): Promise<void>;
}

/** A node, and shells without a process of their own. */
export async function startShellWorld(): Promise<ShellWorld> {
  const node = await startSingleNode('n1:1');
  const connectTo = (database: string) => connect({ servers: [node.listening], database });
  return {
    connect: connectTo,
    run: shellsOf(connectTo),
    close: () => node.close(),
  };
}

/** Returns a function that runs shells on the databases that `connectTo` opens. */
export function shellsOf(connectTo: ShellWorld['connect']): ShellWorld['run'] {
  return async (name, text, mode = 'list') => {
    const printed: string[] = [];
    const database = connectTo(name);
    const output = new Output({ mode }, (piece) => void printed.push(piece));
    const session = new ShellSession(database, output, undefined);
    let error = '';
    try {
      const bytes = [typeof text === 'string' ? new TextEncoder().encode(text) : text];
      await new Script(undefined, session, runCommand).read(chunksOf(bytes));
      if (session.inTransaction) error = 'in a transaction';
    } catch (failure) {
      error = describeError(failure);
    } finally {
      await session.close();
      await database.close();
    }
    return { text: printed.join(''), error };
  };
}

async function* chunksOf(bytes: Iterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  yield* bytes;
}
