import { createReadStream } from 'node:fs';
import { nearest } from '../../../common/base/index.ts';
import { UsageError } from '../../../settings/index.ts';
import { encodingOf } from '../../loading/encoding.ts';
import { formatTable } from '../../tables/format-table.ts';
import { wrapTable, wrapText } from '../../terminal/line-wrapping.ts';
import { unreadable } from '../../terminal/output.ts';
import { wordsOf } from '../input/words.ts';
import { Script } from '../script.ts';
import type { ShellSession } from '../shell-session.ts';
import { DUMP_COMMAND } from './dump.ts';
import { IMPORT_COMMAND } from './import.ts';
import { OUTPUT_COMMANDS } from './output.ts';
import { SCHEMA_COMMANDS } from './schema.ts';
import type { ShellCommands } from './shell-command.ts';

const ALL_COMMANDS: ShellCommands = {
  ...SCHEMA_COMMANDS,
  ...OUTPUT_COMMANDS,
  ...IMPORT_COMMAND,
  ...DUMP_COMMAND,
  '.read FILE': {
    help: 'run the statements and commands in a file',
    run: async (session, [path, ...more]) => {
      if (path === undefined || more.length > 0)
        throw new UsageError('.read needs exactly one file name');
      const running = new Script(path, session, runCommand).read(createReadStream(path));
      await running.catch((error: unknown) => Promise.reject(unreadable(path, error) ?? error));
    },
  },
  '.encoding [NAME]': {
    help: 'show or set the encoding of input files that are not UTF-8, such as windows-1252',
    run: (session, [name]) => {
      if (name === undefined) session.output.line(session.encoding ?? 'utf-8');
      else session.encoding = encodingOf(name);
    },
  },
  '.cluster': {
    help: "list the cluster's members and their roles",
    run: async ({ database, output }) => {
      const members = await database.cluster.members();
      const rows = members.map(({ id, address, role }) => [String(id), address, role]);
      output.line(formatTable(['id', 'address', 'role'], rows, output.settings));
    },
  },
  '.leader': {
    help: 'show the leader',
    run: async ({ database, output }) => {
      const leader = await database.cluster.leader();
      output.line(leader === undefined ? 'no leader is known' : `${leader.id} ${leader.address}`);
    },
  },
  '.help [COMMAND]': {
    help: 'list the commands, or explain one',
    run: ({ output }, [name]) => output.line(helpText(name)),
  },
  '.quit [CODE]': {
    help: 'exit the shell (also .exit and Ctrl-D)',
    run: (session, [code = '']) => {
      session.hasQuit = true;
      if (/^\d+$/.test(code)) session.exitCode = Number(code) % 256;
    },
  },
};

const COMMANDS = Object.entries(ALL_COMMANDS).map(([usage, command]) => {
  return { name: usage.split(' ')[0], usage, ...command };
});
/** Alternative command names, from SQLite's shell or common habit. */
const ALIASES: Readonly<Record<string, string>> = {
  '.exit': '.quit',
  '.header': '.headers',
  '.index': '.indexes',
  '.indices': '.indexes',
};

/** Runs a dot command. Throws UsageError for an unknown name, and the errors of the command. */
export async function runCommand(session: ShellSession, line: string): Promise<void> {
  const [name = ''] = wordsOf(line);
  const command = find(name);
  if (command === undefined) throw unknown(name);
  const words = wordsOf(line, command.usage.includes('FILE')).slice(1);
  const { isOnce } = session.output;
  await command.run(session, words);
  if (isOnce) session.output.endOnce();
}

/** A name may be abbreviated as long as only one command begins with it. */
function find(name: string): (typeof COMMANDS)[number] | undefined {
  const whole = ALIASES[name] ?? name;
  const exact = COMMANDS.find((command) => command.name === whole);
  if (exact !== undefined || name.length < 3) return exact;
  const begun = COMMANDS.filter((command) => command.name.startsWith(whole));
  return begun.length === 1 ? begun[0] : undefined;
}

function unknown(name: string): UsageError {
  const near = nearest(name, [...COMMANDS.map((command) => command.name), ...Object.keys(ALIASES)]);
  const hint =
    near === undefined
      ? '.help lists the commands'
      : `did you mean ${near}? (.help lists all commands)`;
  return new UsageError(`there is no command ${name}; ${hint}`);
}

function helpText(name: string | undefined): string {
  const asked = name === undefined ? undefined : find(name.startsWith('.') ? name : `.${name}`);
  if (asked !== undefined) return wrapTable([[asked.usage, asked.help]]).join('\n');
  return [
    ...wrapTable(COMMANDS.map(({ usage, help }) => [usage, help])),
    ...wrapText(
      'Everything else is SQL. End each statement with a semicolon. A transaction (BEGIN … COMMIT) can span several lines.',
    ),
  ].join('\n');
}
