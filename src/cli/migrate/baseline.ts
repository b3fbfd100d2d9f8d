import { printable } from '../../common/base/index.ts';
import { type Adoption, adoptHistory, HISTORY_TOOLS } from '../../migrations/index.ts';
import { type CommandInput, UsageError } from '../../settings/index.ts';
import type { Command } from '../command.ts';
import { printResult } from '../terminal/output.ts';
import { COMMON_OPTIONS, decisionOf, REASON_OPTION, withOwnDatabase } from './common.ts';
import { oneDeclared, SOURCE_OPTIONS } from './source.ts';

export const baselineCommand: Command = {
  name: 'baseline',
  summary: 'record the migrations that another tool has applied, without running them',
  usage:
    'quorate migrate baseline -m PATH [--from TOOL | --at NAME] -s HOST:PORT,… -d DATABASE [options]',
  description: [
    'Reads the history table of another migration tool, compares it with your migration files (-m), ' +
      'and records in Quorate which migrations that tool has already applied. Run this command once, ' +
      'before the first instance of the new build starts.',
    'The command fails if an applied migration is missing, was edited afterwards, or has failed. One that the tool has skipped stays pending.',
  ].join('\n\n'),
  options: {
    ...COMMON_OPTIONS,
    ...SOURCE_OPTIONS,
    '--from TOOL': `the tool whose history is read: ${HISTORY_TOOLS.join(', ')}; default: the one whose table exists`,
    '--table NAME': "with --from: the name of the tool's history table, if it is not the default",
    '--at NAME': 'instead of reading a history, record all migrations up to this one as applied',
    '--dry-run': 'only show what would be recorded',
    ...REASON_OPTION,
  },
  examples: [
    'quorate migrate baseline -m drizzle --from drizzle -s 127.0.0.1:9001 -d app --reason "we move to Quorate"',
    'quorate migrate baseline -m migrations --at 0007_orders -s 127.0.0.1:9001 -d app',
  ],
  maxArguments: 0,
  run: runBaseline,
};

async function runBaseline(input: CommandInput): Promise<number> {
  const given = input.choice('from', [...HISTORY_TOOLS, 'auto']);
  const [from, at] = [given === 'auto' ? undefined : given, input.text('at')];
  if (from !== undefined && at !== undefined) {
    throw new UsageError('--from and --at cannot be combined: give one of them');
  }
  const table = input.text('table');
  if (table !== undefined && from === undefined) {
    throw new UsageError('--table does not say which tool owns the table: give --from too');
  }
  const migrations = await oneDeclared(input);
  return await withOwnDatabase(input, async (database) => {
    const dryRun = input.has('dry-run');
    const options = { from, table, at, dryRun, ...decisionOf(input) };
    const adoption = await adoptHistory(database, migrations, options);
    printResult(input, adoption, () => adoptionLines(adoption).map(printable).join('\n'));
    return 0;
  });
}

const VERB = {
  adopted: 'is now recorded as applied',
  already: 'was already recorded as applied',
  'would-adopt': 'would be recorded as applied',
} as const;

function adoptionLines(adoption: Adoption): string[] {
  const { outcome, namespace, table, migrations, notes } = adoption;
  const source =
    table === undefined ? `up to ${migrations.at(-1)} (--at)` : `according to the table ${table}`;
  return [
    `${namespace}, ${source}:`,
    ...migrations.map((name) => `  ${name} ${VERB[outcome]}`),
    ...notes.map((note) => `note: ${note}`),
  ];
}
