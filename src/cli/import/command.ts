import { type CommandInput, UsageError } from '../../settings/index.ts';
import { type Command, groupedOptions } from '../command.ts';
import { TOKEN_CONNECTION_OPTIONS } from '../connection-options.ts';
import { FILE_OPTIONS } from './files/options.ts';

const POSTGRES_URL = /^postgres(?:ql)?:\/\//;
/** Another kind of URL, or libpq's `host=… password=…`. No message may repeat these. */
const CONNECTION_STRING = /:\/\/|\bpassword\s*=/i;

const VALUE_OPTIONS = {
  '--for TOOL':
    'store each value as this tool would: prisma, typeorm, sequelize, drizzle, knex, kysely, or sql for plain SQL',
  '--time-zone ZONE':
    'the zone of times that have none, which is usually that of the application, such as Europe/Berlin',
  '--store WHAT=FORMAT …':
    'how to store a TABLE.COLUMN, or all columns of a type: ms, seconds, iso, x100, real, rounded, text, json or commas; may be repeated',
  '--omit WHAT …':
    "leave out a TABLE, TABLE.COLUMN, SCHEMA.TABLE or 'SCHEMA.*' of PostgreSQL, or a column of a file; may be repeated",
};

const POSTGRES_OPTIONS = {
  '--replace': 'delete the rows that the imported tables have already',
  '--output FILE':
    'write the filled database to this new SQLite file, which is not encrypted, and leave the cluster unchanged',
  '--print-schema': 'print a first migration for the tables of PostgreSQL, and import nothing',
};

const TABLE_OPTIONS = {
  '--table TABLE': 'the table that gets the rows; it is created if it does not exist',
  ...FILE_OPTIONS,
};

export const importCommand: Command = {
  name: 'import',
  summary: 'import the data of a PostgreSQL database, or a CSV or JSON file',
  usage:
    'quorate import [-s HOST:PORT,…] DATABASE postgres://… --for TOOL\n' +
    'quorate import postgres://… --for TOOL --print-schema\n' +
    'quorate import [-s HOST:PORT,…] DATABASE FILE --table TABLE',
  description:
    'Copies one snapshot of a PostgreSQL database into the tables that your migrations have created, and verifies ' +
    'every row. It imports everything or nothing, and refuses to finish if the target is written to meanwhile. If ' +
    'the types leave a choice, it asks for an option. Afterwards, it lists what it has not copied.\n\n' +
    'The URL means what it means to psql, and what it leaves out comes from PGHOST, PGPASSWORD and the like, and from ' +
    '~/.pgpass. The connection is encrypted if the server offers TLS. To verify the server, add ?sslmode=verify-full.\n\n' +
    'A FILE has CSV, JSON Lines or a JSON array, and may be compressed with gzip; - is standard input. Its rows are ' +
    'added to the table in one transaction, which blocks other writers unless you pass --batch.',
  ...groupedOptions([
    { heading: 'options', options: { ...TOKEN_CONNECTION_OPTIONS, ...VALUE_OPTIONS } },
    { heading: 'from PostgreSQL', options: POSTGRES_OPTIONS },
    { heading: 'from a file', options: TABLE_OPTIONS },
  ]),
  examples: [
    'quorate import -s 127.0.0.1:9001 app postgres://app@db/app --for prisma',
    'quorate import app "$DATABASE_URL" --for drizzle --store timestamp=ms',
    'quorate import "$DATABASE_URL" --for kysely --print-schema',
    'quorate import app orders.csv --table orders --batch 20000',
    'quorate import app prices.csv --table price --on-conflict update --date-format M/D/YYYY',
  ],
  run: runImport,
};

/** Each form is loaded only when it runs, because `quorate --help` loads this file. */
async function runImport(input: CommandInput): Promise<number> {
  const source = input.positionals.at(-1) ?? '';
  const others = input.positionals.slice(0, -1);
  if (others.some((word) => CONNECTION_STRING.test(word)))
    throw new UsageError('the URL must be the last argument, after the name of the database');
  if (POSTGRES_URL.test(source)) {
    input.refuse(TABLE_OPTIONS, 'with a file');
    const { importFromPostgres } = await import('./postgres/run.ts');
    return await importFromPostgres(input, source);
  }
  if (CONNECTION_STRING.test(source))
    throw new UsageError('the address of PostgreSQL must be a URL that begins with postgres://');
  input.refuse(POSTGRES_OPTIONS, 'with a URL that begins with postgres://');
  const { importFromFile } = await import('./files/run.ts');
  return await importFromFile(input);
}
