import { afterAll, beforeAll, expect, test } from 'vitest';
import { type ShellWorld, startShellWorld } from '../../../../test/support/cli/shell-world.ts';
import { seedsOr } from '../../../../test/support/seeds.ts';
import { must, randomBelow, SeededRandom } from '../../../common/base/index.ts';
import { forEachLiteralRow } from './exact-values.ts';
import type { Queries } from './row-reader.ts';

let world: ShellWorld;

beforeAll(async () => {
  world = await startShellWorld();
});

afterAll(() => world.close());

/** Parts of strings as hexadecimal: ASCII, a quote, line breaks, characters of 2 to 4 bytes, a byte-order mark, U+FFFF. */
const VALID = ['61', '27', '0A', '0D', '5C6E', 'C3A9', 'E282AC', 'F09F9880', 'EFBBBF', 'EFBFBF'];
/** Latin-1, a lone continuation, cut and overlong characters, a surrogate, one beyond Unicode, a true U+FFFD, Latin-1 after NUL. */
const DOUBTFUL = ['FC', '80', 'E282', 'C080', 'EDA080', 'F4908080', 'EFBFBD', '00FC'];
const NUL = '00';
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

/** Cuts the strings of results at a NUL, as dqlite's protocol does. */
function cuttingAtNul(source: Queries): Queries {
  const cut = <R extends object>(row: R): R => {
    for (const [name, value] of Object.entries(row))
      if (typeof value === 'string') Reflect.set(row, name, value.split('\0')[0]);
    return row;
  };
  return {
    query: source.query.bind(source),
    first: async <R extends object>(sql: string) => cut(must(await source.first<R>(sql))),
    async *stream(...call) {
      for await (const row of source.stream(...call)) yield cut(row);
    },
  };
}

test.each(seedsOr(3))(
  'rows are the same whether strings are read as strings or as bytes, and load as they were: seed %d',
  async (seed) => {
    const random = new SeededRandom(seed);
    const database = world.connect(`literals-${seed}`);
    const look = 'SELECT quote(v1), typeof(v0), hex(v0), hex(c) FROM t';
    await database.execute('CREATE TABLE t(v1, v0 TEXT, c DATETIME)');
    for (const doubtful of ['', NUL, ...DOUBTFUL]) {
      await database.transaction(async (tx) => {
        await tx.execute('DELETE FROM t');
        await tx.execute(`INSERT INTO t VALUES ${drawnRows(random, doubtful)}`);
        const stored = await tx.query(look);
        const [asBytes] = await literals(tx);
        expect(await literals(tx, 'rowid')).toEqual([asBytes, DOUBTFUL.includes(doubtful) ? 2 : 1]);
        expect(await literals(cuttingAtNul(tx), 'rowid')).toEqual([
          asBytes,
          doubtful === '' ? 1 : 2,
        ]);
        await tx.execute('DELETE FROM t');
        await tx.execute(`INSERT INTO t VALUES ${asBytes.join()}`);
        expect(await tx.query(look)).toEqual(stored);
      });
    }
    await database.close();
  },
);
