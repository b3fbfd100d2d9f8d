import {
  ATTEMPTS_MAX,
  type BrokenCode,
  counts,
  type ManifestEntry,
  mayBreakOlderCode,
  olderParticipants,
  type Presence,
  type Program,
  pending,
  type Wait,
  waitsOf,
} from '../../../../common/migration-rules/index.ts';
import type { CompatibilityContext, LockOut } from '../compatibility.ts';
import { SchemaStore } from '../store.ts';

/** Returns why a running migration must wait before it locks out older code; undefined = it need not. */
export function waitForLockOut(
  { store, entry, olderClient }: CompatibilityContext,
  { namespace, version, why, isBreaking, isUndecided }: LockOut,
  presence: Presence,
): { readonly broken: BrokenCode; readonly wait?: Wait } | undefined {
  const situation = store.situation();
  if (isBreaking) {
    const breaking = { ...entry, kind: 'breaking', renames: undefined, auto: undefined } as const;
    // The running attempt is already counted, and its changes look like drift until they are recorded.
    const waits = waitsOf(situation, breaking, presence, ATTEMPTS_MAX + 1, why);
    const wait = waits.find(({ obstacle }) => obstacle !== 'drift');
    if (wait === undefined) return undefined;
    const manifests = olderParticipants(situation, entry).map(({ manifest }) => manifest);
    return {
      broken: {
        manifests: [...new Set(manifests)],
        why,
        isBreaking,
        isUndecided,
        hadEarlierClient: olderClient !== undefined,
      },
      wait,
    };
  }
  if (mayBreakOlderCode(situation, entry)) return undefined;
  const manifests = new SchemaStore(store.sql, namespace)
    .participants()
    .filter((each) => counts(each, presence))
    .map(({ manifest }) => manifest)
    .filter((digest) => (situation.programs.get(digest)?.max ?? 0) < version);
  return manifests.length === 0
    ? undefined
    : { broken: { manifests: [...new Set(manifests)], why } };
}

/** Returns the id of a running instance that lacks a migration, and whose client's feeds do not follow a renamed table. */
export function findOlderClient(
  store: SchemaStore,
  entry: ManifestEntry,
  presence: Presence,
): string | undefined {
  const older = store.sql.texts`select id from __quorate_schema_member
    where ns = ${store.namespace} and x ->> 'followsRenames' is not 1`.flat();
  return olderParticipants(store.situation(), entry).find((each) => {
    return older.includes(each.id) && counts(each, presence);
  })?.id;
}

/**
 * Lets the renames of an instance be tried again if they have waited for an older client, and none is left. An
 * instance also looks like one if it has last registered with a leader of an older version. Returns whether there was
 * any.
 */
export function retryAfterOlderClients(
  store: SchemaStore,
  program: Program,
  presence: Presence,
): boolean {
  const freed = pending(program, store.stateFor(program, presence)).filter((entry) => {
    const hasWaited = store.job(entry).attempts.breaks?.hadEarlierClient === true;
    return hasWaited && findOlderClient(store, entry, presence) === undefined;
  });
  for (const entry of freed) store.job(entry).forgetBreaks();
  return freed.length > 0;
}
