import { LIMITS } from '../../../../common/base/index.ts';
import {
  isExpected,
  knownProgram,
  PARTICIPANT,
  type Presence,
  participantOf,
  type SchemaState,
  STATE,
  stateOf,
} from '../../../../common/migration-rules/index.ts';
import type { InternalSql } from '../../../engine/index.ts';
import { putRow } from '../put-row.ts';
import { type AppliedRenames, appliedRenames } from './applied-renames.ts';

/**
 * Key in `__quorate_schema_control` of the schema versions of running releases that lack a rename. The list follows
 * from other tables, and is stored so that the fence needs one short query for a caller that declares nothing.
 */
const OLDER_RELEASES = 'older-releases';
/** Key of a copy of the template's list. The instances that use a database with a template are registered only there. */
const TEMPLATE_RELEASES = 'template-releases';

/** Returns the schema versions of the running releases that lack a rename, by namespace. */
export function olderReleases(
  sql: InternalSql,
  key = OLDER_RELEASES,
): Map<string, readonly number[]> {
  return new Map(JSON.parse(storedList(sql, key)));
}

function storedList(sql: InternalSql, key: string): string {
  const [[list] = ['[]']] =
    sql.texts`select value from __quorate_schema_control where ns = '' and key = ${key}`;
  return list;
}

function storeList(sql: InternalSql, key: string, value: string): void {
  sql.rows`delete from __quorate_schema_control where ns = '' and key = ${key}`;
  if (value === '[]') return;
  putRow(sql, 'control', { ns: '', key, value, by_operator: '', at_ms: 0, reason: '' });
}

/** Makes the older releases of a template count as running in a database too. Returns whether that has changed anything. */
export function inheritOlderReleases(sql: InternalSql, template: InternalSql): boolean {
  const list = storedList(template, OLDER_RELEASES);
  if (list === storedList(sql, TEMPLATE_RELEASES)) return false;
  storeList(sql, TEMPLATE_RELEASES, list);
  return true;
}

/** Returns the states of the namespaces that still serve code from before a rename. */
export function renamedNamespaces(sql: InternalSql): SchemaState[] {
  const states = sql.rows(`select ${STATE} from __quorate_schema_state`).map(stateOf);
  return states.filter(({ renamed }) => renamed !== undefined);
}

/** Returns the renames that code above the floor of its namespace may lack, the newest first. */
export function servedRenames(sql: InternalSql): AppliedRenames[] {
  const floors = new Map(renamedNamespaces(sql).map(({ namespace, floor }) => [namespace, floor]));
  if (floors.size === 0) return [];
  return appliedRenames(sql).filter(({ namespace, version }) => {
    return version > (floors.get(namespace) ?? version);
  });
}

/**
 * Unregisters the participants that are gone without having said so, while old names are kept for an older release.
 * They would otherwise count as running for days. One that comes back registers again. Returns whether there was any.
 */
export function dropGoneReleases(sql: InternalSql, presence: Presence): boolean {
  let isDropped = false;
  for (const ns of olderReleases(sql).keys()) {
    const query = `select ${PARTICIPANT} from __quorate_schema_member where ns = ?1 and state = 'active'`;
    for (const participant of sql.rows(query, ns).map(participantOf)) {
      // A node that is not a member does not count either, but may still be running on its old registration (MI9).
      const isHeard = (presence.silentMs(participant.id) ?? 0) <= LIMITS.schemaLeaseMs;
      if (isHeard || isExpected(participant, presence)) continue;
      sql.rows`delete from __quorate_schema_member where id = ${participant.id} and ns = ${ns}`;
      isDropped = true;
    }
  }
  return isDropped;
}

/** Updates what `olderReleases` returns. Call this whenever the history or the participants have changed. */
export function noteOlderReleases(sql: InternalSql): void {
  const served = servedRenames(sql);
  const inherited = olderReleases(sql, TEMPLATE_RELEASES);
  const list: [namespace: string, versions: number[]][] = [];
  for (const { namespace: ns, floor, contracts } of renamedNamespaces(sql)) {
    const own = served.filter(({ namespace }) => namespace === ns);
    const running = sql.texts`select digest, body from __quorate_schema_manifest where digest in (
      select manifest from __quorate_schema_member where ns = ${ns} and state <> 'excluded')`
      .map(([digest, body]) => knownProgram(digest, body).max)
      .concat(inherited.get(ns) ?? [])
      .filter((max) => max >= floor);
    const kept = own
      .filter(({ until }) => until !== undefined && !Object.hasOwn(contracts, until))
      .map(({ version }) => version - 1);
    // Releases that lack the same renames count as one: the version just before the first of those renames.
    const firstLacked = [...running, ...kept].flatMap((max) => {
      return own.findLast(({ version }) => version > max)?.version ?? [];
    });
    const versions = [...new Set(firstLacked)].map((first) => first - 1).sort((a, b) => b - a);
    if (versions.length > 0) list.push([ns, versions]);
  }
  storeList(sql, OLDER_RELEASES, JSON.stringify(list));
}
