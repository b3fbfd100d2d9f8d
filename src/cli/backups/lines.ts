import { describeLines, keepLine, openStorage } from '../../backups/index.ts';
import { printable } from '../../common/base/index.ts';
import { BACKUP_KEY_OPTION, keyFileOf, S3_OPTIONS, s3Of } from '../../settings/index.ts';
import type { Command } from '../command.ts';
import { commandGroup } from '../subcommand.ts';
import { printResult } from '../terminal/output.ts';

const JSON_OPTION = { '--json': 'print JSON' };

const listCommand: Command = {
  name: 'list',
  summary: 'list the lines in a backup destination',
  usage: 'quorate lines list DIR|s3://BUCKET/PREFIX',
  description:
    'Shows the state of each line, its backups, and its newest write. A restore takes the current line, and asks ' +
    'for --cluster if several lines are contested. For encrypted backups, the newest write needs --backup-key-file.',
  options: { ...BACKUP_KEY_OPTION, ...S3_OPTIONS, ...JSON_OPTION },
  examples: ['quorate lines list s3://bucket/quorate'],
  run: async (input) => {
    const [to] = input.exactArguments(1, 'specify a backup directory or s3://BUCKET/PREFIX');
    const encryptionKey = keyFileOf(input, 'backup-key-file');
    const lines = await describeLines(await openStorage({ to, s3: s3Of(input), encryptionKey }));
    const rows = lines.map(({ line, state, description }) => `${line} (${state}): ${description}`);
    printResult(input, lines, () => rows.map(printable).join('\n') || `no backups in ${to}`);
    return 0;
  },
};

const keepCommand: Command = {
  name: 'keep',
  summary: 'name the line to keep, and retire the other lines of its cluster',
  usage: 'quorate lines keep LINE DIR|s3://BUCKET/PREFIX',
  description:
    'Records the decision in the destination, and deletes nothing. Afterwards a restore takes this line without ' +
    "--cluster, and this line's cluster deletes old backups again. To correct a mistake, repeat the command with " +
    'another line.\n\n' +
    'Stop the other cluster first. A retired line can be restored with --cluster until the scheduled backups of ' +
    'the kept line have displaced it.',
  options: { ...S3_OPTIONS, ...JSON_OPTION },
  examples: ['quorate lines keep 9f3c0a1b2dline1 s3://bucket/quorate'],
  run: async (input) => {
    const [kept, to] = input.exactArguments(
      2,
      'specify the line to keep, and a backup directory or s3://BUCKET/PREFIX',
    );
    const retired = await keepLine(await openStorage({ to, s3: s3Of(input) }), kept);
    printResult(input, { kept, retired }, () =>
      retired.length === 0
        ? `kept ${kept}, which is the only line of its cluster`
        : `kept ${kept}, and retired ${retired.join(', ')}. Nothing was deleted, but each new scheduled backup of ${kept} now displaces one of the --keep retired backups. If --keep is a period, they all stay for that long. Until then, restore those with --cluster`,
    );
    return 0;
  },
};

export const linesCommand: Command = commandGroup({
  name: 'lines',
  summary: 'choose between clusters that write the same backups',
  description:
    'A line is the backups and the archived log of one history of a cluster. A second line begins if the cluster ' +
    'is reverted to a snapshot, or a copy of it is started with the same backup destination.',
  examples: [...(listCommand.examples ?? []), ...(keepCommand.examples ?? [])],
  subcommands: [listCommand, keepCommand],
});
