import { randomUUID } from 'node:crypto';
import { backupDestination } from '../../../app/index.ts';
import { EditableCopy, sizeRefusalBy } from '../../../backups/index.ts';
import { BackupFile } from '../../../client/index.ts';
import {
  codeOf,
  PAGE_SIZE_BYTES,
  printable,
  QuorateError,
  shellCommand,
  sizeText,
} from '../../../common/base/index.ts';
import type { ClusterDatabase } from '../../../migrations/index.ts';
import { type CommandInput, UsageError } from '../../../settings/index.ts';
import { RestoreProgress } from '../../backups/restore-progress.ts';
import { type Connection, connectionOf, withDatabase } from '../../connection-options.ts';
import { missingDatabaseHint } from '../../database-hints.ts';
import { withDevelopmentNode } from '../../development-node.ts';
import { interruptible } from '../../terminal/interrupt.ts';
import { writeData } from '../../terminal/output.ts';
import { pagesText } from '../../terminal/page-progress.ts';
import { withWaitingNotice } from '../../terminal/waiting-notice.ts';
import { baselineOf } from './baseline.ts';
import { readCatalog, type Table } from './catalog.ts';
import { Choices } from './choices.ts';
import { ConnectionParameters } from './connection/index.ts';
import { Filling } from './filling.ts';
import { Findings, ImportRefusal } from './findings.ts';
import { readLeftBehind } from './left-behind.ts';
import { planImport } from './plan.ts';
import { Snapshot } from './snapshot.ts';

const INTERRUPTED_CODE = 130;
const NOT_FOR_A_SCHEMA = ['servers', 'replace', 'output'];
const SIZE =
  'select coalesce(sum(pg_table_size(oid)), 0)::float8 as bytes from pg_class where oid = any($1)';
const WITH_OUTPUT =
  'Import with --output FILE instead, and create a cluster from that file with quorate restore --dir';

/** One run of the command. */
interface Run {
  readonly input: CommandInput;
  readonly source: ConnectionParameters;
  readonly choices: Choices;
  readonly notes: Findings;
  readonly progress: RestoreProgress;
}

/** The user has stopped the command, and nothing was changed. */
class Stopped extends Error {}

/** Runs `quorate import` for a URL of PostgreSQL. */
export async function importFromPostgres(given: CommandInput, url: string): Promise<number> {
  const isSchema = given.has('print-schema');
  if (isSchema) {
    given.exactArguments(1, '--print-schema needs only the URL, and no database');
    const other = NOT_FOR_A_SCHEMA.find((name) => given.has(name));
    if (other !== undefined) throw new UsageError(`--${other} cannot be used with --print-schema`);
  } else given.exactArguments(2, 'specify the database to fill, and then the URL');
  const choices = new Choices(given);
  const source = new ConnectionParameters(url);
  const input = isSchema ? given : await withDevelopmentNode(given);
  const progress = new RestoreProgress();
  const run = { input, source, choices, notes: new Findings(), progress };
  try {
    await (isSchema ? printSchema(run) : importRows(run));
    for (const note of run.notes.asNotes()) progress.warn(note);
    return 0;
  } catch (error) {
    if (error instanceof Stopped) {
      progress.warn('stopped; nothing was changed, and no temporary files were left behind');
      return INTERRUPTED_CODE;
    }
    if (!(error instanceof ImportRefusal)) throw error;
    for (const line of error.message.split('\n')) progress.warn(line);
    if (!isSchema) progress.warn('nothing was changed');
    return 1;
  } finally {
    progress.close();
  }
}

/** Runs a step that waits for the network, and that Ctrl-C aborts. */
function stoppableStep<T>(step: (signal: AbortSignal) => Promise<T>): Promise<T> {
  return interruptible((signal) =>
    step(signal).catch((error: unknown) => {
      const mayBeCommitted = error instanceof QuorateError && error.outcome === 'unknown';
      throw signal.aborted && !mayBeCommitted ? new Stopped() : error;
    }),
  );
}

function withSnapshot<T>(
  { source, progress }: Run,
  signal: AbortSignal,
  use: (snapshot: Snapshot) => Promise<T>,
): Promise<T> {
  progress.phase = 'connecting to PostgreSQL';
  return Snapshot.with(source, signal, (snapshot) => {
    progress.warn(`the connection to PostgreSQL is ${snapshot.security}`);
    progress.phase = 'locking the tables of PostgreSQL against schema changes';
    return use(snapshot);
  });
}

async function printSchema(run: Run): Promise<void> {
  const { choices, notes, progress } = run;
  const script = await stoppableStep((signal) =>
    withSnapshot(run, signal, (snapshot) => baselineOf(snapshot, choices, notes)),
  );
  progress.close();
  writeData(script);
}

async function importRows(run: Run): Promise<void> {
  const { input, progress } = run;
  const [name] = input.positionals;
  const output = input.parsed('output', outputOf);
  const connection = connectionOf(input);
  if (connection.token !== undefined)
    throw new UsageError('a token can import only files. For PostgreSQL, pass --cert and --key');
  // This fails at once if the file exists, or cannot be written.
  await (await output?.create())?.discard();
  await withDatabase({ ...connection, database: name }, async (database) => {
    const copy = await stoppableStep((signal) => download(run, connection, database, signal));
    try {
      if (output === undefined)
        await stoppableStep((signal) => copy.checkReplaceable(database, { signal }));
      const filling = await stoppableStep((signal) => fill(run, database, copy, signal));
      // No signal is handled during this synchronous step. So Ctrl-C ends the process at once, and the copy with it.
      filling.finish();
      await stoppableStep((signal) =>
        output === undefined
          ? replace(run, database, copy, signal)
          : save(run, output, copy, signal),
      );
      const rows = counted(filling.rows, 'row');
      const tables = counted(filling.plans.length, 'table');
      const place = output?.path ?? name;
      progress.print(
        printable(
          `imported and verified ${rows} in ${tables} of ${place}: ${pagesText(copy.pages)}`,
        ),
      );
      if (output === undefined) return;
      progress.warn(
        `the cluster is unchanged, and the file is not encrypted. To serve it: ${shellCommand`quorate restore --dir DIR --address HOST:PORT ${`${name}=${place}`}`}`,
      );
    } catch (error) {
      throw withDiskAdvice(error, copy);
    } finally {
      copy.close();
    }
  });
}

async function download(
  { progress }: Run,
  { servers }: Connection,
  database: ClusterDatabase,
  signal: AbortSignal,
): Promise<EditableCopy> {
  await withWaitingNotice(servers, () => database.cluster.members({ signal }));
  progress.phase = `copying the schema of ${database.name}`;
  try {
    return await EditableCopy.download(database, { signal });
  } catch (error) {
    if (codeOf(error) !== 'DATABASE_NOT_FOUND') throw error;
    const hint =
      (await missingDatabaseHint(database)) ?? `there is no database ${database.name} yet`;
    throw new ImportRefusal(
      `${hint}\nthe import fills existing tables, so run your migrations first. If you have none for SQLite, --print-schema writes one`,
    );
  }
}

function fill(
  run: Run,
  database: ClusterDatabase,
  copy: EditableCopy,
  signal: AbortSignal,
): Promise<Filling> {
  const { input, choices, notes, progress } = run;
  return withSnapshot(run, signal, async (snapshot) => {
    const problems = new Findings();
    const tables = await readCatalog(snapshot, choices, problems, notes);
    const planning = { target: copy.sql, choices, replaces: input.has('replace'), problems, notes };
    const plans = planImport(tables, planning);
    problems.refuseAny();
    for (const { what, name } of await readLeftBehind(snapshot, tables))
      notes.add(`not copied (${what})`, name);
    if (!input.has('output')) await warnOfSize(run, snapshot, tables, database, signal);
    const filling = new Filling(copy.sql, plans, notes, progress);
    await filling.copyRows(snapshot);
    return filling;
  });
}

/** The exact size is known only at the end. This lets the user start again before that. */
async function warnOfSize(
  { progress }: Run,
  snapshot: Snapshot,
  tables: readonly Table[],
  database: ClusterDatabase,
  signal: AbortSignal,
): Promise<void> {
  const oids = tables.flatMap(({ parts }) => parts);
  const [{ bytes }] = await snapshot.rows<{ bytes: number }>(SIZE, oids);
  const pages = Math.ceil(bytes / PAGE_SIZE_BYTES) + 1;
  if ((await sizeRefusalBy(database, { signal })?.(database.name, pages)) === undefined) return;
  progress.warn(
    `the tables take ${sizeText(bytes)} in PostgreSQL, which is more than this cluster accepts in one transaction, so the last step will probably fail. ${WITH_OUTPUT}`,
  );
}

async function replace(
  { progress }: Run,
  database: ClusterDatabase,
  copy: EditableCopy,
  signal: AbortSignal,
): Promise<void> {
  try {
    await copy.replace(database, { signal, progress: progress.pagesOf('sending to the cluster') });
  } catch (error) {
    if (codeOf(error) !== 'TX_TOO_LARGE') throw error;
    throw new ImportRefusal(
      `the database has ${pagesText(copy.pages)}, which is more than this cluster accepts in one transaction. ${WITH_OUTPUT}`,
    );
  }
}

interface Output {
  readonly path: string;
  create(): Promise<BackupFile>;
}

function outputOf(path: string): Output {
  if (path === '' || path === '-')
    throw new UsageError('--output needs the name of a file, and cannot be standard output');
  const location = backupDestination(path);
  return { path, create: async () => BackupFile.create(await location(), randomUUID()) };
}

async function save(
  { progress }: Run,
  output: Output,
  copy: EditableCopy,
  signal: AbortSignal,
): Promise<void> {
  const file = await output.create();
  try {
    await copy.save(file, { signal, progress: progress.pagesOf(`writing ${output.path}`) });
  } catch (error) {
    await file.discard();
    throw error;
  }
}

/** SQLite's message names neither the disk nor the remedy. An error of the cluster has an outcome. */
function withDiskAdvice(error: unknown, { directory }: EditableCopy): unknown {
  const isLocal = error instanceof QuorateError && error.outcome === undefined;
  if (!isLocal || error.code !== 'SQLITE_FULL') return error;
  return new ImportRefusal(
    `the disk of ${directory} has no space for the temporary copy of the database. Free some space, or set TMPDIR to a directory on another disk`,
  );
}

function counted(count: number, noun: string): string {
  return `${count.toLocaleString('en-US')} ${noun}${count === 1 ? '' : 's'}`;
}
