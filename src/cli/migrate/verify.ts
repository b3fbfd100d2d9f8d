import { printable } from '../../common/base/index.ts';
import {
  type ClusterDatabase,
  type CommandTarget,
  type Finding,
  migrateLine,
  verifySchema,
} from '../../migrations/index.ts';
import type { CommandInput } from '../../settings/index.ts';
import type { Command } from '../command.ts';
import { isPattern } from '../each-database.ts';
import { formatTable } from '../tables/format-table.ts';
import { printResult } from '../terminal/output.ts';
import {
  COMMON_OPTIONS,
  targetOf,
  timeoutOption,
  withEachDatabase,
  withOwnDatabase,
} from './common.ts';
import { declaredMigrations, SOURCE_OPTIONS } from './source.ts';

const TIMEOUT_MS = 600_000;
const EXIT_BAD = 4;

export const verifyCommand: Command = {
  name: 'verify',
  summary: 'check that the database matches its migrations and is intact',
  usage: "quorate migrate verify [-m PATH] -s HOST:PORT,… -d DATABASE|'PATTERN' [options]",
  description: [
    'Checks the migration history, the checksums of the migrations given with -m, schema changes made outside of migrations, ' +
      'and foreign keys. Also runs integrity_check, which reads the whole database on the leader.',
    "Lists the finished tasks and each node's progress. The database is not modified.",
    'Exit codes: 0 if all checks pass, 4 if one fails.',
  ].join('\n\n'),
  options: { ...COMMON_OPTIONS, ...SOURCE_OPTIONS, ...timeoutOption(`${TIMEOUT_MS / 60_000}m`) },
  examples: ['quorate migrate verify -m migrations -s 127.0.0.1:9001 -d app'],
  maxArguments: 0,
  run: runVerify,
};

async function runVerify(input: CommandInput): Promise<number> {
  const timeoutMs = input.quantity('timeout') ?? TIMEOUT_MS;
  const migrations = input.has('migrations') ? await declaredMigrations(input) : [];
  const target = targetOf(input);
  const verify = (database: ClusterDatabase): Promise<readonly Finding[]> => {
    const namespace = input.text('namespace');
    return verifySchema(database, { migrations, namespace, cluster: database.cluster, timeoutMs });
  };
  if (isPattern(input.required('database'))) {
    return await withEachDatabase(input, 'checked', async (database) => {
      const bad = (await verify(database)).filter(isBad);
      if (bad.length > 0)
        throw new Error(bad.map(({ check, text }) => `${check}: ${text}`).join('; '));
    });
  }
  return await withOwnDatabase(input, async (database) => {
    const findings = await verify(database);
    const ok = findings.every((finding) => finding.ok);
    const json = findings.map((each) => ({ ...each, commands: lines(each, target) }));
    printResult(input, { ok, findings: json }, () => verifyText(findings, target));
    return ok ? 0 : EXIT_BAD;
  });
}

/** Whether a finding counts as a failure when --database is a pattern. Having no migrations at all is accepted. */
function isBad({ ok, check, subject }: Finding): boolean {
  return !ok && !(check === 'history' && subject === '');
}

export function verifyText(findings: readonly Finding[], target: CommandTarget): string {
  const rows = findings.map((each) => [
    each.ok ? 'ok' : 'BAD',
    each.check,
    each.subject,
    each.text,
  ]);
  const table = formatTable(['', 'check', 'subject', 'result'], rows, { mode: 'table' });
  const commands = findings.flatMap((finding) => lines(finding, target));
  return [table, ...commands.map((line) => printable(`$ ${line}`))].join('\n');
}

function lines({ commands, subject }: Finding, target: CommandTarget): readonly string[] {
  return commands.map((words) => migrateLine(words, subject === '' ? 'app' : subject, target));
}
