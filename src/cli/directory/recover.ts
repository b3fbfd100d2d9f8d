import { missingText, planRecovery, type RecoveryPlan, recoverCluster } from '../../app/index.ts';
import { namesText, printableLines, shellCommand } from '../../common/base/index.ts';
import {
  BACKUP_KEY_OPTION,
  type CommandInput,
  KEY_FILE_OPTION,
  keyFileOf,
  S3_OPTIONS,
  s3Of,
  UsageError,
} from '../../settings/index.ts';
import type { Command } from '../command.ts';
import { reportTable } from '../tables/format-table.ts';
import { copyPages } from '../terminal/page-progress.ts';
import { withProgress } from '../terminal/progress-line.ts';

export const recoverCommand: Command = {
  name: 'recover',
  summary:
    'rebuild a cluster from a surviving node after a majority of the voters is permanently lost',
  usage: 'quorate recover SURVIVOR … [--dry-run] [--offline] [--until-damage] [--ignore-backups]',
  description:
    'Turns the surviving data directory that has the newest log into a new single-node cluster, which the other ' +
    'nodes then join. Stop all surviving nodes first, and name every one of them as a SURVIVOR.\n\n' +
    'For a node on this host, name its data directory. For a node on another host, name a file with the output of ' +
    '"quorate inspect DIR --json" from that host, or give the end of its log as NAME=TERM:ENTRY. If another host ' +
    'has the newest log, the command says so and changes nothing.\n\n' +
    'If the backups have writes that the survivors lack, it also changes nothing, and prints the command that restores ' +
    'them. It refuses too if the cluster has scheduled backups and it finds none that it can read; --dry-run then ' +
    'still shows the plan.\n\n' +
    'If the command is interrupted, you can run it again: the directory is either unchanged or fully recovered. ' +
    'Afterwards, never start a member with its old data directory.',
  options: {
    ...KEY_FILE_OPTION,
    '--dry-run': 'show what would be done, but change nothing',
    '--until-damage':
      'if the log is damaged, keep everything before the damage and give up the rest',
    '--offline':
      'do not check whether the other members are still running; use this if other servers now have their addresses',
    '--ignore-backups': 'recover even if the backups have later writes, or cannot be read',
    '--backup-to DIR|s3://BUCKET/PREFIX':
      'backup destination to compare with; default: the one that the cluster has used',
    ...BACKUP_KEY_OPTION,
    ...S3_OPTIONS,
  },
  examples: [
    'quorate recover data --dry-run',
    'quorate recover data n3=7:4120',
    'quorate recover data/2 data/3',
  ],
  run: runRecover,
};

async function runRecover(input: CommandInput): Promise<number> {
  const { positionals } = input;
  if (positionals.length === 0)
    throw new UsageError('specify the data directories of the surviving nodes');
  const backups = {
    to: input.text('backup-to'),
    s3: s3Of(input),
    encryptionKey: keyFileOf(input, 'backup-key-file'),
    keyFlags: input.words(['key-file', 'backup-key-file']),
    isDryRun: input.has('dry-run'),
  };
  const choices = {
    isOffline: input.has('offline'),
    untilDamage: input.has('until-damage'),
    backups: input.has('ignore-backups') ? undefined : backups,
  };
  const key = input.words(['key-file']);
  const plan = await withProgress(
    (done, total) => `read ${Math.floor((100 * done) / Math.max(1, total))} %`,
    (progress) => planRecovery(positionals, choices, progress, keyFileOf(input)),
  );
  console.log(printableLines(describe(plan, key)));
  if (input.has('dry-run')) {
    console.log('\nNothing was changed (--dry-run).');
    return 0;
  }
  return await copyPages(async (signal, progress) => {
    await recoverCluster(plan, signal, progress);
    return printableLines(nextSteps(plan, key));
  });
}

function describe(
  { survivors, chosen, member, outside, comparison }: RecoveryPlan,
  key: readonly string[],
): string {
  const rows = survivors.map(({ name, id, lastTerm, lastIndex, ok }) => [
    name,
    id?.toString() ?? '',
    `${lastTerm}:${lastIndex}`,
    id === member.id ? 'newest' : ok ? '' : 'not intact',
  ]);
  const table = reportTable(['survivor', 'node', 'log ends at', ''], rows);
  const names = namesText(chosen.databases.map(({ name }) => name)) || 'none';
  const lines = [
    table,
    '',
    `1. ${chosen.directory} becomes the data directory of a new cluster, whose only member is ${member.address}.`,
    `   The new cluster keeps all data up to log entry ${chosen.lastIndex}. Databases: ${names}.`,
    '   Writes that were stored only on the lost members are lost, even if they were acknowledged.',
  ];
  if (comparison !== undefined) lines.push(`   ${comparison}`);
  if (chosen.missing !== undefined)
    lines.push(`   Lost from this directory: ${missingText(chosen.missing)}.`);
  if (chosen.doubt !== undefined) lines.push(`   Warning: ${chosen.doubt}.`);
  if (outside.length > 0) {
    const addresses = outside.map(({ address }) => address).join(', ');
    lines.push(
      `2. These members are not part of the new cluster: ${addresses}.`,
      '   If they start with their old data directories, the new cluster ignores them, and none of them can become leader as long as it can reach the recovered node.',
    );
  }
  for (const { name, id, ok } of survivors) {
    if (ok || id === member.id) continue;
    lines.push(
      '',
      `Note: the data directory of survivor ${name} is not intact, and may have contained newer log entries. Run quorate inspect on it for details.`,
    );
  }
  for (const problem of chosen.problems) lines.push('', `Note: ${problem}`);
  if (!chosen.ok) {
    lines.push(
      `Before you recover, check that the databases in this directory are intact: ${shellCommand`quorate dump ${chosen.directory} DATABASE FILE --until-damage ${key}`}`,
    );
  }
  return lines.join('\n');
}

function nextSteps({ chosen, member, outside }: RecoveryPlan, key: readonly string[]): string {
  const lines = [
    '',
    'Done. Next steps:',
    `1. Start the node ${member.address} with its usual command, and check the data.`,
  ];
  if (outside.length > 0) {
    lines.push(
      `2. On the other hosts, rename the old data directories (mv data data.old), and start the nodes with ${shellCommand`--join ${member.address}`}.`,
      '   They copy all data from that node. Never start a node with an old data directory again.',
    );
  }
  lines.push(
    `To see what ${chosen.directory} contains now, run: ${shellCommand`quorate inspect ${chosen.directory} ${key}`}`,
  );
  return lines.join('\n');
}
