import { directoryAddress, startNode } from '../../app/index.ts';
import { printable, QuorateError } from '../../common/base/index.ts';
import { hasNothingToUndo, resetDatabase, undoNewest } from '../../migrations/index.ts';
import {
  type CommandInput,
  KEY_FILE_OPTION,
  keyFileOf,
  tlsOf,
  UsageError,
} from '../../settings/index.ts';
import type { Command } from '../command.ts';
import { withOnlyDatabase } from '../development-node.ts';
import { DATABASE_OPTIONS, NAMESPACE_OPTION, TIMEOUT_OPTION, withOwnDatabase } from './common.ts';
import { oneDeclared, SOURCE_OPTIONS } from './source.ts';
import { upCommand } from './up.ts';

const UNDO_OPTIONS = {
  '--sql TEXT': 'the statements that undo the migration, if they cannot be derived from its SQL',
  '--lose-rows': 'drop the tables and columns that the migration created even if they contain data',
} as const;

const OPTIONS = {
  ...DATABASE_OPTIONS,
  '--dir D': 'the data directory of a stopped node, instead of --servers',
  ...KEY_FILE_OPTION,
  ...SOURCE_OPTIONS,
  ...NAMESPACE_OPTION,
  ...UNDO_OPTIONS,
} as const;

const RULES = [
  'For development only. Removes what the newest migration created, but does not restore rows that it changed. ' +
    'If the application embeds its node, stop it and pass its data directory with --dir.',
  'The command changes nothing and fails if data would be lost (see --lose-rows), ' +
    'if the earlier schema would not be restored exactly, if the cluster has other members, ' +
    'or if an application that declares migrations is running.',
];

export const undoCommand: Command = {
  name: 'undo',
  summary: 'for development: undo the newest migration',
  usage: 'quorate migrate undo -m PATH (--dir D | -s HOST:PORT) -d DATABASE [options]',
  description: RULES.join('\n\n'),
  options: OPTIONS,
  examples: ['quorate migrate undo -m migrations --dir data/1 -d app'],
  maxArguments: 0,
  run: (input) => withServer(input, undo),
};

export const redoCommand: Command = {
  name: 'redo',
  summary: 'for development: undo the newest migration, and apply its edited version',
  usage: 'quorate migrate redo -m PATH (--dir D | -s HOST:PORT) -d DATABASE [options]',
  description: [
    ...RULES,
    'After the undo, all pending migrations are applied. ' +
      'If the newest applied migration is unchanged and later ones are pending, for example because one failed, ' +
      'nothing is undone. The exit codes are those of quorate migrate up.',
    'If the migration cannot be undone, as after a table rebuild, --reset starts over with an empty database.',
  ].join('\n\n'),
  options: {
    ...OPTIONS,
    '--reset': 'delete the database with all its rows, and apply all migrations again',
    ...TIMEOUT_OPTION,
  },
  examples: [
    'quorate migrate redo -m migrations --dir data/1 -d app',
    "quorate migrate redo -m migrations --dir data/1 -d app --sql 'alter table item drop column nmae'",
  ],
  maxArguments: 0,
  run: (input) => withServer(input, redo),
};

async function redo(input: CommandInput): Promise<number> {
  const migrations = await oneDeclared(input);
  const isReset = input.has('reset');
  if (isReset) input.refuse(UNDO_OPTIONS, 'without --reset');
  await withOwnDatabase(input, async (database) => {
    try {
      if (isReset) await resetDatabase(database);
      else if (!(await hasNothingToUndo(database, migrations))) await undo(input);
    } catch (error) {
      if (!isRefusal(error)) throw error;
      const isAlone = (await database.cluster.members()).length === 1;
      if (isAlone && isReset) throw error;
      const way = isAlone ? 'add --reset' : 'stop the application and run quorate delete';
      const why = `${error.message}. To start over with an empty database, ${way}`;
      throw new QuorateError(error.code, why, { cause: error });
    }
  });
  return await upCommand.run(input);
}

/** Whether an undo was refused, by Quorate or because SQLite could not run its statements. */
function isRefusal(error: unknown): error is QuorateError {
  return (
    error instanceof QuorateError &&
    /^(?:UNDO_REFUSED|SQLITE_ERROR|SQLITE_CONSTRAINT)/.test(error.code)
  );
}

async function undo(input: CommandInput): Promise<number> {
  const migrations = await oneDeclared(input);
  return await withOwnDatabase(input, async (database) => {
    const sql = input.text('sql');
    const loseRows = input.has('lose-rows');
    const name = await undoNewest(database, migrations, { sql, loseRows });
    console.log(printable(`${name} was undone`));
    return 0;
  });
}

/** Runs a command on the cluster in --servers or, with --dir, on a node started temporarily from that directory. */
async function withServer(
  input: CommandInput,
  run: (input: CommandInput) => Promise<number>,
): Promise<number> {
  const dir = input.text('dir');
  if (dir === undefined) {
    if (input.has('servers')) return await run(input);
    throw new UsageError(
      'pass either --dir or --servers: --dir names the data directory of a stopped application, and --servers names the address of a running node',
    );
  }
  if (input.has('servers')) throw new UsageError('--dir and --servers cannot be combined');
  const encryptionKey = keyFileOf(input);
  const address = await directoryAddress(dir, encryptionKey);
  if (address === undefined)
    throw new UsageError(`${printable(dir)} is not the data directory of a node`);
  const node = await startNode({ dir, address, encryptionKey, tls: tlsOf(input) });
  try {
    await node.ready({ timeoutMs: READY_MS });
    return await run(await withOnlyDatabase(input.with({ servers: address })));
  } finally {
    await node.close({ handover: false });
  }
}

/** Time allowed for the node to become ready. A single node is ready at once; a cluster member waits for peers. */
const READY_MS = 10_000;
