import { plainIdentifier } from '../../../common/sql/index.ts';
import { UsageError } from '../../../settings/index.ts';
import { TABLE_MODES } from '../../tables/table-options.ts';
import { shellMode } from '../output/output.ts';
import type { ShellSession } from '../shell-session.ts';
import type { ShellCommands } from './shell-command.ts';

/** Matches a quoted or schema-qualified table name, which `.mode insert` prints unchanged. */
const WRITTEN_NAME = /^["'`[]|\./;

function setMode({ output }: ShellSession, [name, into]: readonly string[]): void {
  if (name === undefined) {
    output.line(output.settings.mode);
    return;
  }
  const { headers, nullText, isForSpreadsheet } = output.settings;
  const table = into === undefined || WRITTEN_NAME.test(into) ? into : plainIdentifier(into);
  output.settings = { mode: shellMode(name), headers, nullText, table, isForSpreadsheet };
}

function isOn(command: string, word = ''): boolean {
  if (/^(?:on|1|yes|true)$/i.test(word)) return true;
  if (/^(?:off|0|no|false)$/i.test(word)) return false;
  throw new UsageError(`${command} needs the argument "on" or "off"`);
}

function openFile({ output }: ShellSession, words: readonly string[], isOnce: boolean): void {
  const options = words.filter((word) => word.startsWith('--'));
  const [path, ...more] = words.filter((word) => !word.startsWith('--'));
  const unknown = options.find((word) => word !== '--bom' && word !== '--spreadsheet');
  if (unknown !== undefined || more.length > 0 || (path === undefined && isOnce)) {
    throw new UsageError(`usage: ${isOnce ? '.once' : '.output'} [--bom] [--spreadsheet] FILE`);
  }
  if (path?.startsWith('|') === true) {
    throw new UsageError(
      'cannot send output to a command (|), because the shell does not run other programs; write to a file, or pipe the standard output of quorate shell',
    );
  }
  const isForSpreadsheet = options.includes('--spreadsheet');
  const hasBom = isForSpreadsheet || options.includes('--bom');
  if (path === undefined || path === 'stdout') output.close();
  else output.open(path, { isOnce, isForSpreadsheet, hasBom });
}

export const OUTPUT_COMMANDS: ShellCommands = {
  '.mode [MODE]': {
    help: `show or set the output format: ${TABLE_MODES.join(', ')}`,
    run: setMode,
  },
  '.headers on|off': {
    help: 'whether to print column names',
    run: ({ output }, [word]) => {
      output.settings = { ...output.settings, headers: isOn('.headers', word) };
    },
  },
  '.nullvalue TEXT': {
    help: 'set the string that is printed for NULL',
    run: ({ output }, [nullText]) => {
      if (nullText === undefined)
        throw new UsageError('.nullvalue needs the string to print for NULL');
      output.settings = { ...output.settings, nullText };
    },
  },
  '.separator COLUMN [ROW]': {
    help: 'set the column and row separators of the csv and list formats',
    run: ({ output }, [separator, rowSeparator]) => {
      if (separator === undefined)
        throw new UsageError('.separator needs a column separator, such as ";"');
      output.settings = { ...output.settings, separator, rowSeparator };
    },
  },
  '.output [--bom] [--spreadsheet] [FILE]': {
    help: 'write results to FILE; without FILE, write to standard output again',
    run: (session, words) => openFile(session, words, false),
  },
  '.once [--bom] [--spreadsheet] FILE': {
    help: 'write only the next result to FILE',
    run: (session, words) => openFile(session, words, true),
  },
  '.print TEXT': {
    help: 'print TEXT',
    run: ({ output }, words) => output.line(words.join(' ')),
  },
  '.timer on|off': {
    help: 'print how long each statement took',
    run: (session, [word]) => {
      session.isTimed = isOn('.timer', word);
    },
  },
};
