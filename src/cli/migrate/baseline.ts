import { printable } from '../../common/base/index.ts';
import { type Adoption, adoptHistory, HISTORY_TOOLS } from '../../migrations/index.ts';
import { type Command, type CommandInput, UsageError } from '../command.ts';
import { printResult } from '../output.ts';
import { COMMON_OPTIONS, decisionOf, REASON_OPTION, withOwnDatabase } from './common.ts';
import { oneDeclared, SOURCE_OPTIONS } from './source.ts';

export const baselineCommand: Command = {
  name: 'baseline',
  summary: 'record the migrations that another tool has applied; nothing is executed',
  usage:
    'quorate migrate baseline -m PATH [--from TOOL | --at NAME] -s HOST:PORT,… -d DATABASE [options]',
  description: [
    'Reads the history that another tool keeps in the database, compares it with the migrations of --migrations, and records as applied what that tool has applied.',
    'Refuses when a migration is missing, was edited since, failed, or has a gap before it. To be run once, before the first copy of the new build starts.',
  ].join('\n'),
  options: {
    ...COMMON_OPTIONS,
    ...SOURCE_OPTIONS,
    '--from TOOL': `whose history: ${HISTORY_TOOLS.join(', ')} (default: the one that is there)`,
    '--table NAME': "with --from: the tool's table, where it has another name than usual",
    '--at NAME': 'read no history: the schema is the one after this migration',
    '--dry-run': 'only say what would be recorded',
    ...REASON_OPTION,
  },
  examples: [
    'quorate migrate baseline -m drizzle --from drizzle -s 127.0.0.1:9001 -d app --reason "we move to Quorate"',
    'quorate migrate baseline -m migrations --at 0007_orders -s 127.0.0.1:9001 -d app',
  ],
  words: 0,
  run: runBaseline,
};

async function runBaseline(input: CommandInput): Promise<number> {
  const given = input.choice('from', [...HISTORY_TOOLS, 'auto']);
  const [from, at] = [given === 'auto' ? undefined : given, input.text('at')];
  if (from !== undefined && at !== undefined) {
    throw new UsageError('--from reads a history, --at reads none: give one of them');
  }
  const table = input.text('table');
  if (table !== undefined && from === undefined) {
    throw new UsageError('--table alone does not say whose it is: give --from too');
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
  adopted: 'now counts as applied',
  already: 'counts as applied already',
  'would-adopt': 'would count as applied',
} as const;

function adoptionLines(adoption: Adoption): string[] {
  const { outcome, namespace, table, migrations, notes } = adoption;
  const source = table === undefined ? `up to ${migrations.at(-1)} (--at)` : `by ${table}`;
  return [
    `${namespace}, ${source}:`,
    ...migrations.map((name) => `  ${name} ${VERB[outcome]}`),
    ...notes.map((note) => `note: ${note}`),
  ];
}
