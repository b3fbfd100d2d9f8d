import {
  type CommandInput,
  type Options,
  parseConfig,
  UsageError,
} from '../../../settings/index.ts';
import { parseCommand } from '../../command.ts';
import { FILE_OPTIONS, fileImportOf, STANDARD_INPUT } from '../../import/files/options.ts';
import { VALUE_OPTIONS } from '../../import/values/settings.ts';
import type { ShellSession } from '../shell-session.ts';
import type { ShellCommands } from './shell-command.ts';

const USAGE = '.import [OPTIONS] FILE TABLE';
const LISTED_OPTIONS: Options = { ...FILE_OPTIONS, ...VALUE_OPTIONS, '--omit NAME …': '' };
/** `sqlite3` has the other two. */
const OPTIONS: Options = { ...LISTED_OPTIONS, '--v': '', '--schema NAME': '' };

function usageError(what: string): UsageError {
  return new UsageError(`${what}usage: ${USAGE}, with ${Object.keys(LISTED_OPTIONS).join(', ')}`);
}

/** As in `sqlite3`, an option may have one dash, and its value may begin with one. */
function parse(words: readonly string[]): CommandInput {
  const config = parseConfig(OPTIONS);
  const options: string[] = [];
  const positionals: string[] = [];
  for (let i = 0; i < words.length; i++) {
    const name = /^--?([a-z].*)/.exec(words[i])?.[1];
    if (name === undefined) positionals.push(words[i]);
    else if (!Object.hasOwn(config, name)) throw usageError(`.import has no option --${name}; `);
    else
      options.push(config[name].type === 'string' ? `--${name}=${words[++i] ?? ''}` : `--${name}`);
  }
  if (positionals.length !== 2) throw usageError('');
  return parseCommand({ options: OPTIONS }, [...options, '--', ...positionals]);
}

async function runImport(session: ShellSession, words: readonly string[]): Promise<void> {
  const input = parse(words);
  const [path, table] = input.positionals;
  if ((input.text('schema') ?? 'main') !== 'main')
    throw new UsageError('.import supports only --schema main');
  if (path.startsWith('|') || path === STANDARD_INPUT) {
    throw new UsageError(
      '.import reads only files. To import the output of a command, pipe it into: quorate import DATABASE - --table TABLE',
    );
  }
  const given = fileImportOf(input, path, table);
  const separator = given.separator ?? session.output.settings.separator;
  if (separator !== undefined && [...separator].length !== 1) {
    throw new UsageError(
      `.import needs a single-character separator, but .separator is set to "${separator}"; type .mode csv to reset it`,
    );
  }
  const file = { ...given, separator, encoding: given.encoding ?? session.encoding };
  const { importFile } = await import('../../import/files/import-file.ts');
  const { output, signal } = session;
  const connection = await session.connection();
  const reconnect = session.hasState ? undefined : session.reconnect.bind(session);
  const rows = await importFile(file, { connection, reconnect, progress: output.progress, signal });
  if (input.has('v')) output.line(`${rows} rows`);
}

export const IMPORT_COMMAND: ShellCommands = {
  [USAGE]: {
    help: 'import a CSV or JSON file into a table, and create the table if it does not exist; quorate import --help lists the options',
    run: runImport,
  },
};
