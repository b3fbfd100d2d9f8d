import {
  ATTEMPTS_MAX,
  type BrokenCode,
  counts,
  type ManifestEntry,
  mayBreakOlderCode,
  olderParticipants,
  type Presence,
  waitsOf,
} from '../../../../common/migration-rules/index.ts';
import { SchemaStore } from '../store.ts';
import type { LockOut, RenameTurn } from './rename-watch.ts';

/** Returns why a running migration must wait before it locks out older code; undefined = it need not. */
export function waitForLockOut(
  { store, entry }: RenameTurn,
  { namespace, version, why, isBreaking }: LockOut,
  presence: Presence,
): BrokenCode | undefined {
  const situation = store.situation();
  if (isBreaking) {
    const breaking = { ...entry, kind: 'breaking', renames: undefined } as const;
    // The running attempt is already counted, and its changes look like drift until they are recorded.
    const waits = waitsOf(situation, breaking, presence, ATTEMPTS_MAX + 1);
    if (waits.every(({ obstacle }) => obstacle === 'drift')) return undefined;
    const manifests = olderParticipants(situation, entry).map(({ manifest }) => manifest);
    return { manifests: [...new Set(manifests)], why, isBreaking };
  }
  if (mayBreakOlderCode(situation, entry)) return undefined;
  const manifests = new SchemaStore(store.sql, namespace)
    .participants()
    .filter((each) => counts(each, presence))
    .map(({ manifest }) => manifest)
    .filter((digest) => (situation.programs.get(digest)?.max ?? 0) < version);
  return manifests.length === 0 ? undefined : { manifests: [...new Set(manifests)], why };
}

/** Returns the id of a running instance that lacks a migration, and whose client's feeds do not follow a renamed table. */
export function findEarlierClient(
  store: SchemaStore,
  entry: ManifestEntry,
  presence: Presence,
): string | undefined {
  const earlier = store.sql.texts`select id from __quorate_schema_member
    where ns = ${store.namespace} and x ->> 'followsRenames' is not 1`.flat();
  return olderParticipants(store.situation(), entry).find((each) => {
    return earlier.includes(each.id) && counts(each, presence);
  })?.id;
}
