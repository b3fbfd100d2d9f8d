import { afterAll, beforeAll, expect, test } from 'vitest';
import { type ShellWorld, startShellWorld } from '../../../../test/support/cli/shell-world.ts';
import { seedsOr } from '../../../../test/support/seeds.ts';
import { randomBelow, SeededRandom } from '../../../common/base/index.ts';
import { forEachLiteralRow } from './exact-values.ts';
import type { Queries } from './row-reader.ts';

let world: ShellWorld;

beforeAll(async () => {
  world = await startShellWorld();
});

afterAll(() => world.close());

/** Parts of strings as hexadecimal: ASCII, a quote, line breaks, characters of 2 to 4 bytes, a byte-order mark, U+FFFF. */
const VALID = ['61', '27', '0A', '0D', '5C6E', 'C3A9', 'E282AC', 'F09F9880', 'EFBBBF', 'EFBFBF'];
/** Latin-1, a lone continuation, cut and overlong characters, a surrogate, one beyond Unicode, NUL, a true U+FFFD. */
const DOUBTFUL = ['FC', '80', 'E282', 'C080', 'EDA080', 'F4908080', '00', 'EFBFBD'];
const OTHERS = ['NULL', '-9223372036854775808', '7', '2.0', '0.1', '9e999', "x''", "x'ff00'"];

/** Returns rows as SQL. `doubtful` is in the middle of one string, if given. */
function drawnRows(random: SeededRandom, doubtful = ''): string {
  const pick = (list: readonly string[]): string => list[randomBelow(random, list.length)];
  const parts = (): string =>
    Array.from({ length: randomBelow(random, 2) * randomBelow(random, 20) }, () =>
      pick(VALID),
    ).join('');
  const text = (middle = ''): string => `CAST(x'${parts()}${middle}${parts()}' AS TEXT)`;
  const at = randomBelow(random, 20);
  const row = (i: number): string =>
    `(${pick(OTHERS)}, ${text(i === at ? doubtful : '')}, ${text()})`;
  return Array.from({ length: 20 }, (_, i) => row(i)).join();
}

/** Returns the rows of the table `t` as SQL, and the number of queries that have read them. */
async function literals(source: Queries, rowid?: string): Promise<[string[], number]> {
  const rows: string[] = [];
  let queries = 0;
  const counting: Queries = {
    query: source.query.bind(source),
    first: source.first.bind(source),
    stream: (...call) => {
      queries++;
      return source.stream(...call);
    },
  };
  await forEachLiteralRow(counting, 't', ['v1', 'v0', 'c'], { rowid }, (row) => rows.push(row));
  return [rows, queries];
}

test.each(seedsOr(3))(
  'rows are the same whether strings are read as strings or as bytes, and load as they were: seed %d',
  async (seed) => {
    const random = new SeededRandom(seed);
    const database = world.connect(`literals-${seed}`);
    const look = 'SELECT quote(v1), typeof(v0), hex(v0), hex(c) FROM t';
    await database.execute('CREATE TABLE t(v1, v0 TEXT, c DATETIME)');
    for (const doubtful of ['', ...DOUBTFUL]) {
      await database.transaction(async (tx) => {
        await tx.execute('DELETE FROM t');
        await tx.execute(`INSERT INTO t VALUES ${drawnRows(random, doubtful)}`);
        const stored = await tx.query(look);
        const [asBytes] = await literals(tx);
        expect(await literals(tx, 'rowid')).toEqual([asBytes, doubtful === '' ? 1 : 2]);
        await tx.execute('DELETE FROM t');
        await tx.execute(`INSERT INTO t VALUES ${asBytes.join()}`);
        expect(await tx.query(look)).toEqual(stored);
      });
    }
    await database.close();
  },
);
