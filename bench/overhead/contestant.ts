// Measures some rows with one API of one build, alone in its process. The arguments are a `Task` in JSON and an empty
// directory. Prints a line of JSON for each row.
import { writeSync } from 'node:fs';
import process from 'node:process';
import { must } from '../../src/common/base/index.ts';
import type { Build } from '../servers/build.ts';
import { embeddedNode, openerFor } from './apis.ts';
import { costOf } from './cpu-time.ts';
import { transactionsPerEntry } from './pipelined.ts';
import type { Api, Size } from './scenario.ts';
import { SCENARIOS } from './scenarios.ts';

const WARM_UP_TRANSACTIONS = 1_500;
const TRANSACTIONS = 320;

export interface Task {
  readonly build: Build;
  /** Rows of one scenario; without `cost`, kinds of pipelined transactions. */
  readonly rows: readonly string[];
  readonly cost?: { readonly api: Api; readonly size: Size };
}

function print(figure: unknown): void {
  writeSync(1, `${JSON.stringify(figure)}\n`);
}

const { build, rows, cost }: Task = JSON.parse(process.argv[2]);
const directory = process.argv[3];
if (cost === undefined) {
  const node = await embeddedNode(build, directory);
  await transactionsPerEntry(node, build, 'pipelined-plain', WARM_UP_TRANSACTIONS);
  for (const row of rows) print(await transactionsPerEntry(node, build, row, TRANSACTIONS));
} else {
  const { setUp, counts } = must(SCENARIOS.find((scenario) => rows[0] in scenario.rows));
  const workOf = await setUp(await openerFor(cost.api, build, directory), counts[cost.size]);
  for (const row of rows) print(await costOf(await workOf(row)));
}
process.exit(0);
