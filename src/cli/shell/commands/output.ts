import { plainIdentifier, TABLE_MODES } from '../../../common/sql/index.ts';
import { UsageError } from '../../command.ts';
import { shellMode } from '../output/output.ts';
import type { ShellSession } from '../session.ts';
import type { ShellCommands } from './command.ts';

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
  throw new UsageError(`${command} takes on or off`);
}

function openFile({ output }: ShellSession, words: readonly string[], isOnce: boolean): void {
  const options = words.filter((word) => word.startsWith('--'));
  const [path, ...more] = words.filter((word) => !word.startsWith('--'));
  const unknown = options.find((word) => word !== '--bom' && word !== '--spreadsheet');
  if (unknown !== undefined || more.length > 0 || (path === undefined && isOnce)) {
    throw new UsageError(`${isOnce ? '.once' : '.output'} takes [--bom] [--spreadsheet] FILE`);
  }
  if (path?.startsWith('|') === true) {
    throw new UsageError('the shell starts no programs: write a file, or pipe its standard output');
  }
  const isForSpreadsheet = options.includes('--spreadsheet');
  const hasMark = isForSpreadsheet || options.includes('--bom');
  if (path === undefined || path === 'stdout') output.close();
  else output.open(path, { isOnce, isForSpreadsheet, hasMark });
}

export const OUTPUT_COMMANDS: ShellCommands = {
  '.mode [MODE]': {
    help: `how results are printed: ${TABLE_MODES.join(', ')}`,
    run: setMode,
  },
  '.headers on|off': {
    help: 'print the names of columns',
    run: ({ output }, [word]) => {
      output.settings = { ...output.settings, headers: isOn('.headers', word) };
    },
  },
  '.nullvalue TEXT': {
    help: 'text for NULL',
    run: ({ output }, [nullText]) => {
      if (nullText === undefined) throw new UsageError('.nullvalue takes a text');
      output.settings = { ...output.settings, nullText };
    },
  },
  '.separator COLUMN [ROW]': {
    help: 'separator of values, and of rows, in csv and list',
    run: ({ output }, [separator, rowSeparator]) => {
      if (separator === undefined) throw new UsageError('.separator takes a text, such as ";"');
      output.settings = { ...output.settings, separator, rowSeparator };
    },
  },
  '.output [--bom] [--spreadsheet] [FILE]': {
    help: 'write results to a file; without one: to standard output again',
    run: (session, words) => openFile(session, words, false),
  },
  '.once [--bom] [--spreadsheet] FILE': {
    help: 'the same for the next result only',
    run: (session, words) => openFile(session, words, true),
  },
  '.print TEXT': {
    help: 'print a text',
    run: ({ output }, words) => output.line(words.join(' ')),
  },
  '.timer on|off': {
    help: 'print how long each statement took',
    run: (session, [word]) => {
      session.isTimed = isOn('.timer', word);
    },
  },
};
