import { QuorateError, shellCommand } from '../../../common/base/index.ts';
import {
  chainOf,
  counts,
  type Presence,
  type Program,
} from '../../../common/migration-rules/index.ts';
import type { SchemaStore } from './store.ts';

/**
 * Replaces the checksum of an applied migration whose SQL was edited afterwards (`value` = NAME=CHECKSUM), and
 * recomputes the hash chain over the later migrations. Instances with the old SQL are refused from then on, so none may
 * be running. Returns a description for the audit log.
 */
export function rerecord(store: SchemaStore, value: string, presence: Presence): string {
  const at = value.lastIndexOf('=');
  const name = value.slice(0, Math.max(0, at));
  const checksum = value.slice(at + 1);
  if (name === '' || !/^[0-9a-f]{64}$/.test(checksum)) {
    const why = `rerecord needs NAME=CHECKSUM, with the 64-digit checksum of the edited migration, not ${JSON.stringify(value)}`;
    throw new QuorateError('SCHEMA_BAD_REQUEST', why);
  }
  const applied = store.named(name);
  if (applied === undefined) {
    throw new QuorateError(
      'MIGRATION_UNKNOWN',
      `migration ${name} is not applied in namespace '${store.namespace}'`,
    );
  }
  const { participants, programs } = store.situation();
  const isRefused = (program: Program | undefined): boolean => {
    if (program === undefined || checksum === applied.checksum) return false;
    // An instance that has merged its old migrations into one knows only their combined hash, which would change.
    const isSquashed = applied.version > 0 && applied.version <= program.base;
    return isSquashed || program.contract(name) === applied.checksum;
  };
  const running = participants.filter(
    (each) => counts(each, presence) && isRefused(programs.get(each.manifest)),
  );
  if (running.length > 0) {
    const names = running.map(({ id, release }) => (release === '' ? id : `${id} (${release})`));
    const commands = running.map(({ id }) => shellCommand`quorate migrate exclude ${id}`);
    const why =
      `${running.length} running instances have the original version of ${name} and would be locked out immediately: ` +
      `${names.join(', ')}. To keep them running, restore the original migration in the new build. ` +
      `Otherwise stop them first, or exclude them: ${commands.join(', ')}`;
    throw new QuorateError('MIGRATION_BLOCKED', why);
  }
  const { sequence, version } = applied;
  const state = store.state();
  if (version === 0) {
    put(store, sequence, checksum, applied.chain);
    store.putState({ contracts: { ...state.contracts, [name]: checksum } });
  } else store.putState({ chain: relink(store, version, state.version, checksum) });
  return `${name}: ${applied.checksum} to ${checksum}`;
}

/** Recomputes the hash chain over the migrations numbered `from` to `to`, and returns its last hash. */
function relink(store: SchemaStore, from: number, to: number, checksum: string): string {
  let before = store.chainBefore(from);
  if (before === undefined) throw unlinked(from);
  let chain = before;
  for (let version = from; version <= to; version++) {
    const row = store.at(version);
    if (row === undefined) throw unlinked(from);
    // A row that stands for several merged migrations has a hash that cannot be recomputed from its checksum.
    if (chainOf(before, row) !== row.chain) throw unlinked(version);
    const own = version === from ? checksum : row.checksum;
    before = row.chain;
    chain = chainOf(chain, { name: row.name, checksum: own });
    put(store, row.sequence, own, chain);
  }
  return chain;
}

function put({ sql }: SchemaStore, sequence: number, checksum: string, chain: string): void {
  sql.rows`update __quorate_schema_history set checksum = ${checksum}, chain = ${chain} where seq = ${sequence}`;
}

function unlinked(version: number): QuorateError {
  const why =
    `the checksum of migration ${version} cannot be replaced, ` +
    'because the database has no record of the earlier migrations: restore the original migration';
  return new QuorateError('SCHEMA_BAD_REQUEST', why);
}
