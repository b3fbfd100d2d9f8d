import { QuorateError } from '../../../common/base/index.ts';
import {
  ACCEPTED_ORDER,
  digestOf,
  type Permission,
  type Presence,
  permissionKey,
  type SchemaRequest,
} from '../../../common/migration-rules/index.ts';
import { retryJob } from './job.ts';
import { putRow } from './put-row.ts';
import { record } from './record.ts';
import { rerecord } from './rerecord.ts';
import { SchemaStore, schemaFingerprint } from './store.ts';

/** Runs an operator's command, such as hold or repair, which needs only a leader (MI10). Records who gave it and why. */
export function control(
  store: SchemaStore,
  request: SchemaRequest<'control'>,
  presence: Presence,
  nowMs: number,
): { readonly done: string } {
  const { action, value, namespace, by, reason } = request;
  const { sql } = store;
  SchemaStore.create(sql);
  const decided = { by, reason, nowMs };
  const set = (key: string, to: string): void => store.putControl(key, to, decided);
  const setPolicy = (scope: string, key: string, allowed: readonly string[]): void => {
    if (!allowed.includes(value)) {
      const why = `${action} must be one of ${allowed.join(', ')}, not ${JSON.stringify(value)}`;
      throw new QuorateError('SCHEMA_BAD_REQUEST', why);
    }
    new SchemaStore(sql, scope).putControl(key, value, decided);
  };
  const permit = (permission: Permission): void => {
    refuseUnknown(store, value);
    set(permissionKey(permission, value), '');
    if (store.control(permission) !== '*') set(permission, value);
  };
  let noted = value;
  switch (action) {
    case 'hold':
      set('hold', reason);
      break;
    case 'release':
      sql.rows`delete from __quorate_schema_control where ns = ${namespace} and key = 'hold'`;
      break;
    case 'exclude':
    case 'include':
      setIncluded(store, value, action === 'include');
      break;
    case 'finalize':
      if (value === '') set('finalized', '*');
      else permit('finalized');
      break;
    case 'finalize-policy':
      setPolicy(namespace, 'finalize-policy', ['auto', 'manual']);
      break;
    case 'undeclared-policy':
      setPolicy('', 'undeclared', ['allow', 'read-only', 'refuse']);
      break;
    case 'ddl-policy':
      setPolicy('', 'ddl', ['allow', 'migrations-only']);
      break;
    case 'override':
      permit('override-fence');
      break;
    case 'skip-dry-run':
      permit('skip-dry-run');
      break;
    case 'repair':
      refuseUnknown(store, value);
      retryJob(sql, namespace, value);
      store.putState({ phase: 'idle' });
      break;
    case 'rerecord':
      noted = rerecord(store, value, presence);
      break;
    case 'accept-drift':
      store.acceptSchema();
      break;
    case 'accept-order':
      set(ACCEPTED_ORDER + digestOf(value), value);
      break;
  }
  putRow(sql, 'audit', {
    ns: namespace,
    action,
    value: noted,
    by_operator: by,
    at_ms: nowMs,
    reason,
  });
  SchemaStore.touch(sql);
  return { done: action };
}

/** Refuses an unknown migration name. A command with a mistyped name would otherwise silently have no effect. */
function refuseUnknown(store: SchemaStore, name: string): void {
  if (store.knows(name)) return;
  const why =
    `there is no migration ${JSON.stringify(name)} in namespace '${store.namespace}': it has not been applied, ` +
    'and no instance has declared it';
  throw new QuorateError('MIGRATION_UNKNOWN', why);
}

function setIncluded(store: SchemaStore, id: string, included: boolean): void {
  const { sql, namespace } = store;
  if (store.participant(id) === undefined) {
    const why = `no instance ${JSON.stringify(id)} is registered in namespace '${namespace}': to list the instances, run quorate migrate status`;
    throw new QuorateError('PARTICIPANT_NOT_FOUND', why);
  }
  const state = included ? 'active' : 'excluded';
  sql.rows`update __quorate_schema_member set state = ${state} where ns = ${namespace} and id = ${id}`;
}

/** Records migrations that another tool has applied, without executing them. */
export function baseline(
  store: SchemaStore,
  { namespace, name, manifest, by, reason }: SchemaRequest<'baseline'>,
  nowMs: number,
): { readonly version: number } {
  const { sql } = store;
  const program = store.registered(manifest);
  const { version: applied, contracts } = store.state();
  if (applied > 0 || Object.keys(contracts).length > 0) {
    const why = `namespace '${namespace}' is already at schema version ${applied}: a baseline can only be recorded while no migration is applied`;
    throw new QuorateError('BASELINE_REFUSED', why);
  }
  const { entries } = program.manifest;
  const last = entries.findIndex((entry) => entry.name === name);
  if (last < 0) {
    throw new QuorateError(
      'MIGRATION_UNKNOWN',
      `there is no migration ${name} in namespace '${namespace}'`,
    );
  }
  const author = { run: 'baseline', by, release: '' };
  const times = { startedMs: nowMs, finishedMs: nowMs, before: schemaFingerprint(sql) };
  for (const entry of entries.slice(0, last + 1)) record(store, program, entry, author, times);
  const decision = { action: 'baseline', value: name, by_operator: by, at_ms: nowMs, reason };
  putRow(sql, 'audit', { ns: namespace, ...decision });
  return { version: store.state().version };
}
