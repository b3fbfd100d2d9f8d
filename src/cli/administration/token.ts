import type { Tokens } from '../../client/index.ts';
import { printable, withoutSecrets } from '../../common/base/index.ts';
import { type CommandInput, UsageError } from '../../settings/index.ts';
import type { Command } from '../command.ts';
import { CONNECTION_OPTIONS, connectionOf, withCluster } from '../connection-options.ts';
import { withDevelopmentNode } from '../development-node.ts';
import { commandGroup } from '../subcommand.ts';
import { formatTable } from '../tables/format-table.ts';
import { printResult, writeData } from '../terminal/output.ts';

const addCommand: Command = {
  name: 'add',
  summary: 'create a token and print it',
  usage: "quorate token add [-s HOST:PORT,…] NAME DATABASE|'PATTERN' [--read-only]",
  description:
    'Creates a token and prints it. The token is valid for connect() at members that run with --accept-tokens, ' +
    'and on every HTTP port that requires tokens (--http-token-file). The cluster stores only a hash of the token, so it cannot be shown again.\n\n' +
    "In a pattern, * matches any characters. The pattern '*' gives access to all databases, the metrics and the " +
    'dashboard.',
  options: { ...CONNECTION_OPTIONS, '--read-only': 'allow only reads with this token' },
  examples: [
    'quorate token add -s 127.0.0.1:9001 shop shop',
    "quorate token add -s 127.0.0.1:9001 reports 'customer-*' --read-only",
  ],
  run: (input) =>
    withTokens(input, ['NAME', 'DATABASE'], async (tokens, [name, databases]) => {
      const readOnly = input.has('read-only');
      writeData(`${await tokens.add(name, { databases, readOnly })}\n`);
    }),
};

const listCommand: Command = {
  name: 'list',
  summary: 'list the tokens and the databases that they can access',
  usage: 'quorate token list [-s HOST:PORT,…] [--json]',
  options: { ...CONNECTION_OPTIONS, '--json': 'print JSON' },
  run: (input) =>
    withTokens(input, [], async (tokens) => {
      const all = await tokens.list();
      printResult(input, all, () => {
        const rows = all.map(({ name, databases, readOnly, created }) => [
          name,
          databases,
          readOnly ? 'read' : 'read and write',
          created.toISOString(),
        ]);
        const headers = ['name', 'databases', 'access', 'created'];
        return formatTable(headers, rows, { mode: 'table' }).trimEnd();
      });
    }),
};

const removeCommand: Command = {
  name: 'remove',
  summary: 'revoke a token, so that further requests with it are refused',
  usage: 'quorate token remove [-s HOST:PORT,…] NAME|TOKEN',
  description:
    'Revokes the token with this name. If you have found a leaked token and do not know its name, pass the token itself.',
  options: CONNECTION_OPTIONS,
  run: (input) =>
    withTokens(input, ['NAME or TOKEN'], async (tokens, [name]) => {
      await tokens.remove(name);
      console.log(printable(`removed ${withoutSecrets(name)}`));
    }),
};

export const tokenCommand = commandGroup({
  name: 'token',
  summary: 'create, list and revoke access tokens for individual databases',
  examples: addCommand.examples ?? [],
  subcommands: [addCommand, listCommand, removeCommand],
});

async function withTokens(
  input: CommandInput,
  words: readonly string[],
  run: (tokens: Tokens, positionals: readonly string[]) => Promise<void>,
): Promise<number> {
  const connection = connectionOf(await withDevelopmentNode(input));
  const { positionals } = input;
  if (positionals.length !== words.length) {
    const wanted = words.length === 0 ? 'no arguments' : words.join(' and ');
    const quotes =
      positionals.length > words.length
        ? ' (put a pattern in quotes, so that your shell does not expand it)'
        : '';
    throw new UsageError(`this command takes ${wanted}, not "${positionals.join(' ')}"${quotes}`);
  }
  await withCluster(connection, ({ tokens }) => run(tokens, positionals));
  return 0;
}
