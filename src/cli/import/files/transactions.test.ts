import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { type AddressInfo, createConnection, createServer } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { type ShellWorld, shellsOf } from '../../../../test/support/cli/shell-world.ts';
import { longTest } from '../../../../test/support/long-test.ts';
import { type SingleNode, startSingleNode } from '../../../../test/support/single-node.ts';
import { directoryForFile } from '../../../../test/support/temporary-directory.ts';
import { connect } from '../../../app/index.ts';

const path = join(directoryForFile('import-batches'), 'rows.csv');
const TABLE = 'CREATE TABLE t(n INTEGER CHECK (n > 0), s TEXT);';
const NUMBERS = 'SELECT group_concat(n) FROM t;';
let node: SingleNode;
let run: ShellWorld['run'];

function shellsAt(address: string, timeoutMs?: number): ShellWorld['run'] {
  return shellsOf((database) => connect({ servers: [address], database, timeoutMs }));
}

beforeAll(async () => {
  node = await startSingleNode('n1:1');
  run = shellsAt(node.listening);
});

afterAll(() => node.close());

/** Row `i` begins on line `2 * i`. */
function save(numbers: readonly number[]): void {
  writeFileSync(path, `n,s\r\n${numbers.map((n) => `${n},"a\r\nb"\r\n`).join('')}`);
}

test('after a failure, the line that --batch names continues the import', async () => {
  save([1, 2, 3, 4, 5, -6, 7]);
  const { error } = await run('parts', `${TABLE}\n.import --batch 2 "${path}" t`);
  expect(error).toMatch(/line 12: CHECK constraint failed.*before line 10 .*--from-line 10/);
  expect(error).not.toContain('rolled-back');
  save([1, 2, 3, 4, 5, 6, 7]);
  const rest = `.import --batch 2 --from-line 10 "${path}" t\n${NUMBERS}\n.tables`;
  expect(await run('parts', rest)).toEqual({ text: '1,2,3,4,5,6,7\nt|table\n', error: '' });
});

test('a batch does not end between two rows of one line', async () => {
  writeFileSync(path, '[{"n":1},{"n":2},\n{"n":3},{"n":-4}]');
  const { error } = await run('json', `${TABLE}\n.import --batch 1 "${path}" t`);
  expect(error).toContain('--from-line 2');
  expect((await run('json', NUMBERS)).text).toBe('1,2\n');
});

test('--batch is refused inside a transaction', async () => {
  const { error } = await run('nested', `BEGIN;\n.import --batch 2 "${path}" t`);
  expect(error).toContain('cannot be used inside a transaction');
});

/** Returns the address of a proxy that loses the nth request with `word` or its answer, and then perhaps the node too. */
async function lossyProxy(
  lost: 'request' | 'answer',
  { word = 'COMMIT', nth = 2, staysDown = false } = {},
): Promise<string> {
  let seen = 0;
  const server = createServer((client) => {
    if (staysDown && seen >= nth) return void client.destroy();
    const upstream = createConnection(Number(node.listening.split(':')[1]), '127.0.0.1');
    let isCut = false;
    client.on('data', (bytes) => {
      const isLost = bytes.includes(word) && ++seen === nth;
      isCut ||= isLost;
      if (isLost && lost === 'request') client.destroy();
      else upstream.write(bytes);
    });
    upstream.on('data', (bytes) => (isCut ? client.destroy() : client.write(bytes)));
    client.on('error', () => undefined).on('close', () => upstream.destroy());
    upstream.on('error', () => undefined).on('close', () => client.destroy());
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

test.each([
  ['request', 'BEGIN', 2],
  ['answer', 'CREATE TABLE', 1],
  ['answer', 'INSERT', 1],
  ['request', 'COMMIT', 1],
  ['answer', 'COMMIT', 1],
  ['request', 'COMMIT', 3],
] as const)('--batch goes on if the %s of %s number %i is lost', async (lost, word, nth) => {
  save([1, 2, 3, 4, 5]);
  const lossy = shellsAt(await lossyProxy(lost, { word, nth }));
  const script = `.import -v --batch 2 "${path}" t\n${NUMBERS}`;
  const printed = await lossy(`${lost}-${word.replace(' ', '-')}-${nth}`, script);
  expect(printed).toEqual({ text: '5 rows\n1,2,3,4,5\n', error: '' });
});

test('without --batch, a lost connection is reported as a lost leader', async () => {
  save([1, 2]);
  const lossy = shellsAt(await lossyProxy('request', { word: 'INSERT', nth: 1 }));
  const { error } = await lossy('whole', `.import "${path}" t`);
  expect(error).toContain('the leader was lost or has not answered; nothing was imported');
});

test.each([
  ['request', 6],
  ['answer', 10],
] as const)('a shell with settings stops if the %s of a COMMIT is lost', async (lost, line) => {
  save([1, 2, 3, 4, 5]);
  const lossy = shellsAt(await lossyProxy(lost));
  const script = `${TABLE} PRAGMA foreign_keys = OFF;\n.import --batch 2 "${path}" t`;
  const { error } = await lossy(lost, script);
  expect(error).toContain(`To continue, repeat the command with --from-line ${line}`);
  const rest = `.import --from-line ${line} "${path}" t\n${NUMBERS}`;
  expect(await run(lost, rest)).toEqual({ text: '1,2,3,4,5\n', error: '' });
});

longTest(
  'if nobody can tell whether a batch was committed, the error names both lines',
  async () => {
    save([1, 2, 3, 4, 5]);
    const lossy = shellsAt(await lossyProxy('answer', { staysDown: true }), 3_000);
    const { error } = await lossy('doubt', `${TABLE}\n.import --batch 2 "${path}" t`);
    expect(error).toMatch(
      /row of line 8 .* is there, .*--from-line 10\. Otherwise .*--from-line 6/,
    );
    expect(error).toContain('[outcome: unknown]');
  },
);
