import type { CallOptions } from '../../client/index.ts';
import { QuorateError } from '../../common/base/index.ts';
import {
  canonicalText,
  type DryRunReport,
  inLine,
  type MigrationClaim,
  unfinishedTrial,
  upgradeFirst,
} from '../../common/migration-rules/index.ts';
import type { Migrations } from '../define.ts';
import { optionsOf, REASON_MAX, type SchemaClient, workOf } from '../schema-client.ts';
import type { SqlStep } from '../steps.ts';
import { DRY_RUN_MS } from './trial.ts';

/** Errors that mean that the table is too large to be rehearsed to its end. */
const TOO_LARGE = new Set(['REHEARSAL_TOO_LARGE', 'TIMEOUT', 'SNAPSHOT_TOO_OLD']);

/**
 * Asks the leader to begin a column change, and returns its answer. If the change may begin now, the leader first asks
 * for a dry run. A dry run that fails is recorded and thrown like any other failure of a migration. Throws
 * QuorateError.
 */
export async function requestColumnChange(
  client: SchemaClient,
  migrations: Migrations,
  step: SqlStep,
  claim: MigrationClaim,
  call: CallOptions,
): Promise<string> {
  const send = (rehearsal?: { readonly failure: string }): Promise<string> => {
    const request = { op: 'change', ...claim, ...optionsOf(step), ...workOf(step), rehearsal };
    return client.access.schemaRequest(JSON.stringify(request), call).catch((error: unknown) => {
      // A leader of an earlier version does not know the request. It must not get the SQL, which only outlines the step.
      if (!(error instanceof QuorateError) || error.code !== 'SCHEMA_BAD_REQUEST') throw error;
      throw new QuorateError('MIGRATION_BLOCKED', upgradeFirst(step.name, 'the leader'), {
        cause: error,
      });
    });
  };
  const answer = await send();
  const { outcome, maySkip } = JSON.parse(answer);
  if (outcome !== 'rehearse') return answer;
  // The steps repeat their checks when they run, and stop before they break the old release or lose a value.
  return await send({
    failure: maySkip ? '' : await dryRunChange(client, migrations, step.name, call),
  });
}

/**
 * Runs all three steps on a fork of the leader's data, after the contracts that precede them, which may drop an index or
 * a view of the old columns. Returns why a step fails; '' if none does.
 */
async function dryRunChange(
  client: SchemaClient,
  migrations: Migrations,
  name: string,
  call: CallOptions,
): Promise<string> {
  const { manifest } = migrations.program;
  const earlier = manifest.entries.slice(
    0,
    manifest.entries.findIndex((each) => each.name === name),
  );
  const own = [name, `${name}.fill`, `${name}.drop`];
  const contracts = earlier.filter((each) => !inLine(each)).map((each) => each.name);
  const steps = [...contracts, ...own].flatMap((each) => {
    const step = migrations.step(each);
    if (step === undefined || step.step === 'code') return [];
    return { name: each, ...optionsOf(step), ...workOf(step) };
  });
  const request = JSON.stringify({ manifest: JSON.parse(canonicalText(manifest)), steps });
  let report: DryRunReport;
  try {
    const options = { ...call, readFrom: 'leader', timeoutMs: DRY_RUN_MS };
    report = JSON.parse(await client.access.dryRun(request, options));
  } catch (error) {
    if (!(error instanceof QuorateError) || !TOO_LARGE.has(error.code)) throw error;
    return unfinishedTrial(name, error.message);
  }
  // The last step cannot be judged without a contract that is code, which runs only in the instance.
  const lacksContract = report.migrations.some(
    (each) => each.outcome === 'skipped' && contracts.includes(each.name),
  );
  const judged = lacksContract ? own.slice(0, -1) : own;
  const failed = report.migrations.find(
    (each) => each.outcome === 'failed' && judged.includes(each.name),
  );
  return failed?.message.slice(0, REASON_MAX) ?? '';
}
