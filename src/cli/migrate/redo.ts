import { directoryAddress, startNode } from '../../app/index.ts';
import { printable } from '../../common/base/index.ts';
import { isOnlyBehind, undoNewest } from '../../migrations/index.ts';
import { type Command, type CommandInput, UsageError } from '../command.ts';
import { KEY_FILE_OPTION, keyFileOf, tlsOf } from '../connection.ts';
import { DATABASE_OPTIONS, NAMESPACE_OPTION, TIMEOUT_OPTION, withOwnDatabase } from './common.ts';
import { oneDeclared, SOURCE_OPTIONS } from './source.ts';
import { upCommand } from './up.ts';

const OPTIONS = {
  ...DATABASE_OPTIONS,
  '--dir D': 'instead of --servers: data directory of a stopped node',
  ...KEY_FILE_OPTION,
  ...SOURCE_OPTIONS,
  ...NAMESPACE_OPTION,
  '--sql TEXT': 'statements that undo the migration, if they do not follow from its text',
  '--lose-rows': 'also remove tables and columns that it created if they contain data',
} as const;

const RULES = [
  'For development. What the migration has created goes; rows that it has changed stay. Refused, and nothing is changed, when rows would go that were written',
  'since, when the schema would not be the one before it, when the cluster has other members, or when a program takes part. An application with its database inside is stopped, and named by --dir.',
];

export const undoCommand: Command = {
  name: 'undo',
  summary: 'for development: undo the newest migration',
  usage: 'quorate migrate undo -m PATH (--dir D | -s HOST:PORT) -d DATABASE [options]',
  description: RULES.join('\n'),
  options: OPTIONS,
  examples: ['quorate migrate undo -m migrations --dir data/1 -d app'],
  words: 0,
  run: (input) => withServer(input, undo),
};

export const redoCommand: Command = {
  name: 'redo',
  summary: 'for development: undo the newest migration, and apply its current text',
  usage: 'quorate migrate redo -m PATH (--dir D | -s HOST:PORT) -d DATABASE [options]',
  description: [
    ...RULES,
    'Then all that is pending is applied; exit codes as those of quorate migrate up. A migration that failed before it was applied is only applied.',
  ].join('\n'),
  options: { ...OPTIONS, ...TIMEOUT_OPTION },
  examples: [
    'quorate migrate redo -m migrations --dir data/1 -d app',
    "quorate migrate redo -m migrations --dir data/1 -d app --sql 'alter table item drop column nmae'",
  ],
  words: 0,
  run: (input) => withServer(input, redo),
};

async function redo(input: CommandInput): Promise<number> {
  const migrations = await oneDeclared(input);
  const isBehind = await withOwnDatabase(input, (database) => isOnlyBehind(database, migrations));
  if (!isBehind) await undo(input);
  return await upCommand.run(input);
}

async function undo(input: CommandInput): Promise<number> {
  const migrations = await oneDeclared(input);
  return await withOwnDatabase(input, async (database) => {
    const sql = input.text('sql');
    const loseRows = input.has('lose-rows');
    const name = await undoNewest(database, migrations, { sql, loseRows });
    console.log(printable(`${name} is taken back`));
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
      'say where the database is: --dir names the data directory of an application that is stopped, --servers a node that runs',
    );
  }
  if (input.has('servers')) throw new UsageError('--dir and --servers exclude each other');
  const encryptionKey = keyFileOf(input);
  const address = await directoryAddress(dir, encryptionKey);
  if (address === undefined) throw new UsageError(`${printable(dir)} has no data of a node`);
  const node = await startNode({ dir, address, encryptionKey, tls: tlsOf(input) });
  try {
    await node.ready({ timeoutMs: READY_MS });
    return await run(input.with({ servers: address }));
  } finally {
    await node.close({ handover: false });
  }
}

/** Time allowed for the node to become ready. A single node is ready at once; a cluster member waits for peers. */
const READY_MS = 10_000;
