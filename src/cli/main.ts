import { readFileSync } from 'node:fs';
import { inspect } from 'node:util';
import { printable, printableLines, QuorateError, withoutSecrets } from '../common/base/index.ts';
import { type CommandInput, UsageError } from '../settings/index.ts';
import { type Command, parseCommand } from './command.ts';
import { commandHelp, mainHelp } from './help.ts';
import { selectSubcommand } from './subcommand.ts';
import { wrapUsage } from './terminal/line-wrapping.ts';
import { withTlsOptions } from './terminal/suggested-commands.ts';

/** Commands are imported on first use, so that a long-running `quorate start` does not keep the others in memory. */
export const COMMANDS: ReadonlyMap<string, () => Promise<Command>> = new Map([
  ['start', async () => (await import('./start/start.ts')).startCommand],
  ['shell', async () => (await import('./shell/shell.ts')).sqlShellCommand],
  ['status', async () => (await import('./status/status.ts')).statusCommand],
  ['activity', async () => (await import('./administration/activity.ts')).activityCommand],
  ['cancel', async () => (await import('./administration/activity.ts')).cancelCommand],
  ['dashboard', async () => (await import('./administration/dashboard.ts')).dashboardCommand],
  ['cluster', async () => (await import('./administration/cluster.ts')).clusterCommand],
  ['migrate', async () => (await import('./migrate/migrate.ts')).migrateCommand],
  ['backup', async () => (await import('./backups/backup.ts')).backupCommand],
  ['restore', async () => (await import('./backups/restore.ts')).restoreCommand],
  ['import', async () => (await import('./import/command.ts')).importCommand],
  ['lines', async () => (await import('./backups/lines.ts')).linesCommand],
  ['copy', async () => (await import('./backups/copy.ts')).copyCommand],
  ['delete', async () => (await import('./administration/delete.ts')).deleteCommand],
  ['token', async () => (await import('./administration/token.ts')).tokenCommand],
  ['inspect', async () => (await import('./directory/inspect.ts')).inspectCommand],
  ['dump', async () => (await import('./backups/dump.ts')).dumpCommand],
  ['recover', async () => (await import('./directory/recover.ts')).recoverCommand],
  ['demo', async () => (await import('./demo.ts')).demoCommand],
]);

/** Runs the command line. Resolves to the exit code: 0 done, 1 failed, 2 wrong use. */
export async function main(args: readonly string[]): Promise<number> {
  const [name, ...rest] = args;
  if (name === '--version' || name === '-v') {
    console.log(version());
    return 0;
  }
  if (name === undefined || ['--help', '--help-all', '-h', 'help'].includes(name)) {
    const words = rest.filter((word) => !word.startsWith('-'));
    const flag = args.includes('--help-all') ? '--help-all' : '--help';
    if (words.length > 0) return await main([...words, flag]);
    const help = mainHelp(await Promise.all([...COMMANDS.values()].map((load) => load())));
    if (name === undefined) console.error(help);
    else console.log(help);
    return name === undefined ? 2 : 0;
  }
  let command: Command | undefined;
  let input: CommandInput | undefined;
  try {
    command = await COMMANDS.get(name)?.();
    if (command === undefined) {
      throw new UsageError(`there is no command "${name}"; see quorate --help`);
    }
    const [found, own] = selectSubcommand(command, rest);
    command = found;
    input = parseCommand(command, own);
    if (input.has('help') || input.has('help-all')) {
      console.log(commandHelp(command, input.has('help-all')));
      return 0;
    }
    if (command.maxArguments !== undefined) input.checkMaxArguments(command.maxArguments);
    return await command.run(input);
  } catch (error) {
    return reportFailure(error, command, input);
  }
}

/** Error codes that count as usage errors (exit code 2). Some come from the node, which checks options too. */
const USAGE_ERROR_CODES: ReadonlySet<string> = new Set(['USAGE', 'OPTIONS', 'BAD_ADDRESS']);

function reportFailure(
  error: unknown,
  command: Command | undefined,
  input: CommandInput | undefined,
): number {
  if (!(error instanceof QuorateError)) {
    console.error(printableLines(`quorate: ${withoutSecrets(inspect(error))}`));
    return 1;
  }
  if (USAGE_ERROR_CODES.has(error.code)) {
    console.error(printableLines(`quorate: ${error.message}`));
    if (command !== undefined) console.error(wrapUsage(command.usage).join('\n'));
    return 2;
  }
  const hint = error.leader ? ` (leader: ${error.leader})` : '';
  console.error(
    printable(`quorate: ${error.code}: ${withTlsOptions(error.message, input)}${hint}`),
  );
  return 1;
}

function version(): string {
  const text = readFileSync(new URL('../../package.json', import.meta.url), 'utf8');
  return String(JSON.parse(text).version ?? 'unknown');
}
