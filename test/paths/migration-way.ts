// Sends a program down the two paths of migrations: first as a dry run, then for real.
import { schemaAccess } from '../../src/client/index.ts';
import { QuorateError } from '../../src/common/base/index.ts';
import { Release, type Step } from '../support/machine/schema-cluster.ts';
import { attempt, type Comparison } from './comparison.ts';
import type { Call, Program } from './generator.ts';

/** The migrations that each database has so far. */
const histories = new WeakMap<Comparison, Step[]>();
let runs = 0;

/** A migration has no parameters. The generator's texts contain no quotes. */
function withLiterals({ sql, args }: Call): Call {
  const values = args.map((value) => (typeof value === 'string' ? `'${value}'` : String(value)));
  return { sql: sql.replaceAll('?', () => values.shift() ?? 'null'), args: [] };
}

/** Runs the calls in one transaction, and returns whether it could be committed. */
function worksOnOracle({ oracle }: Comparison, calls: readonly Call[], keeps: boolean): boolean {
  const keysHold = (): boolean => {
    const answer = oracle.run({ sql: 'pragma foreign_key_check', args: [] });
    return 'rows' in answer && answer.rows === '[]';
  };
  oracle.control('begin');
  const works = calls.every((call) => 'rows' in oracle.run(call)) && keysHold();
  if (oracle.inTransaction) oracle.control(works && keeps ? 'commit' : 'rollback');
  return works;
}

export async function asMigration(comparison: Comparison, program: Program): Promise<void> {
  const calls = [program.target, ...program.after].map(withLiterals);
  const run = `run-${++runs}`;
  // A migration that has failed three times is not tried again, so each has a text of its own.
  const sql = `${calls.map((call) => call.sql).join(';')} /* ${run} */`;
  const history = histories.get(comparison) ?? [];
  const step = { name: String(history.length + 1).padStart(4, '0'), kind: 'data', sql } as const;
  const { manifest, digest } = new Release(...history, step).program;
  const work = { name: step.name, sql, mayLoseRows: ['*'] };
  const access = schemaAccess(comparison.onLeader);
  const ask = (request: object) => attempt(access.schemaRequest(JSON.stringify(request)));
  const works = worksOnOracle(comparison, calls, false);
  comparison.note(`migration: ${calls.map((call) => call.sql.slice(0, 150)).join('; ')}`);

  const steps = [...history, work];
  const report = await attempt(access.dryRun(JSON.stringify({ manifest, steps })));
  const tried = report instanceof QuorateError ? report : JSON.parse(report).migrations.at(-1);
  const failure =
    tried.outcome === 'applied' ? undefined : new QuorateError(tried.code, tried.message);
  if (!comparison.isOutOfMemory(failure) && (failure === undefined) !== works) {
    comparison.fail(
      `the dry run ends with ${tried.message}, but SQLite ${works ? 'succeeds' : 'fails'}`,
    );
  }
  await comparison.checkDump(comparison.onLeader);

  const participant = { id: 'test', kind: 'client', boot: run, release: run };
  await ask({ op: 'register', participant, manifests: [manifest] });
  const claim = { namespace: 'app', manifest: digest, run, by: 'test', release: run };
  const migrated = await ask({ op: 'migrate', ...claim, ...work });
  if (comparison.isOutOfMemory(migrated)) return;
  if ((typeof migrated === 'string') !== works) {
    comparison.fail(
      `the migration ends with ${migrated}, but SQLite ${works ? 'succeeds' : 'fails'}`,
    );
  }
  if (worksOnOracle(comparison, calls, true)) histories.set(comparison, [...history, step]);
}
