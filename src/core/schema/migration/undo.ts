import { QuorateError } from '../../../common/base/index.ts';
import {
  type Presence,
  type SchemaRequest,
  schemaScript,
} from '../../../common/migration-rules/index.ts';
import { readCatalog } from './catalog.ts';
import { watchForLostData } from './checks/lost-data.ts';
import { forgetJob } from './job.ts';
import { executeCounted } from './query.ts';
import { appliedRenames } from './renames/applied-renames.ts';
import { SchemaStore, schemaFingerprint } from './store.ts';
import { TableTracker } from './table-tracker.ts';

/**
 * Undoes the newest migration of a development database, and removes it from the history if the earlier schema is
 * restored exactly. Changed rows are not restored. Dropping tables or columns that hold data requires `loseRows`.
 * Refuses if the cluster has a second member, or if an instance that takes part is still running.
 */
export function undo(
  store: SchemaStore,
  { namespace, name, sql: text, loseRows }: SchemaRequest<'undo'>,
  { members }: Presence,
  isRunning: (id: string) => boolean,
): { readonly version: number } {
  const { sql } = store;
  const newest = SchemaStore.exist(sql)
    ? sql.first`select seq, name, version, fp_before from __quorate_schema_history where ns = ${namespace}
        order by seq desc limit 1`
    : undefined;
  if (newest?.[1] !== name) {
    const last =
      newest === undefined ? 'no migration is applied' : `the newest one is ${newest[1]}`;
    throw refused(`${name} is not the newest migration of namespace '${namespace}': ${last}`);
  }
  if (members?.size !== 1) {
    const why = `the cluster has ${members?.size ?? 'an unknown number of'} members, but a migration can only be undone on a single node`;
    throw refused(why);
  }
  const running = store.participants().find(({ id, state }) => state === 'active' && isRunning(id));
  if (running !== undefined) {
    const why = `${running.kind} ${members.get(running.id) ?? running.id} is still running and would apply the migration again: stop that application first`;
    throw refused(why);
  }
  const [sequence = null, , number, before] = newest;
  const version = Number(number);
  const state = store.state();
  const chain = version === 0 ? state.chain : store.chainBefore(version);
  if (chain === undefined)
    throw refused(
      `${name} cannot be undone, because the database does not have the history of the squashed migrations before it`,
    );
  const script = schemaScript(text);
  const catalog = readCatalog(sql, script.names);
  const tracker = new TableTracker(sql, catalog);
  const held = loseRows ? undefined : watchForLostData(sql, catalog, script.names);
  sql.asUser((connection) => {
    for (const each of script.statements)
      tracker.follow(each, () => executeCounted(connection, each));
  });
  const lost = held?.(readCatalog(sql, script.names), tracker);
  if (lost !== undefined) {
    const why = `${lost}, and undoing ${name} would discard that data: if that is intended, use --lose-rows`;
    throw refused(why);
  }
  if (schemaFingerprint(sql) !== before) {
    const why = `the undo would not restore the schema from before ${name}: pass all statements that undo the migration with --sql`;
    throw refused(why);
  }
  sql.rows`delete from __quorate_schema_history where seq = ${sequence}`;
  const { [name]: _, ...contracts } = state.contracts;
  const lastBreaking = sql.count`select max(version) from __quorate_schema_history where ns = ${namespace} and kind = 'breaking'`;
  store.putState({
    version: version === 0 ? state.version : version - 1,
    floor: Math.min(state.floor, lastBreaking),
    renamed: appliedRenames(sql).find((each) => each.namespace === namespace)?.version,
    chain,
    fingerprint: String(before),
    phase: 'idle',
    contracts,
  });
  forgetJob(sql, namespace, name);
  sql.rows`delete from __quorate_schema_task where ns = ${namespace} and name = ${`after ${name}`}`;
  store.acceptSchema(String(before));
  SchemaStore.touch(sql);
  return { version: store.state().version };
}

function refused(why: string): QuorateError {
  return new QuorateError('UNDO_REFUSED', why);
}
