import { changeObjectName, type Program } from '../../../../common/migration-rules/index.ts';
import {
  eitherNames,
  type InternalSql,
  type Naming,
  oldNames,
  STORED_NAMES,
  withNullColumns,
} from '../../../engine/index.ts';
import { openChanges, WRITER_COLUMNS } from '../column-change/open-change.ts';
import { appliedRenames, renamesAfter } from './applied-renames.ts';
import { olderReleases, renamedNamespaces } from './older-releases.ts';

/**
 * Returns the names that a caller uses, from the migrations that it declares. A caller that lacks a rename has the old
 * names. In a namespace that it does not declare, it may use those of any release that is running.
 */
export function namingOf(sql: InternalSql, programs: readonly Program[]): Naming {
  const knows = new Map(programs.map(({ manifest, max }) => [manifest.namespace, max]));
  return withNullColumns(namesOf(sql, knows), writerColumns(sql, knows));
}

/** Returns the columns that tell each open column change that this caller is not the newer release. */
function writerColumns(sql: InternalSql, knows: ReadonlyMap<string, number>): string[] {
  return openChanges(sql).flatMap((change) => {
    const { kind, namespace, migration } = change;
    const known = knows.get(namespace);
    const version = sql.count`select version from __quorate_schema_history where ns = ${namespace} and name = ${migration}`;
    if (kind !== 'replace' || (known !== undefined && known >= version)) return [];
    return `${changeObjectName(change)}.${WRITER_COLUMNS[known === undefined ? 'undeclared' : 'older']}`;
  });
}

function namesOf(sql: InternalSql, knows: ReadonlyMap<string, number>): Naming {
  const lacksRename =
    knows.size > 0 &&
    renamedNamespaces(sql).some(({ namespace, renamed = 0 }) => {
      return renamed > (knows.get(namespace) ?? renamed);
    });
  if (lacksRename) return oldNames(renamesAfter(appliedRenames(sql), knows));
  const undeclared = [...olderReleases(sql)].filter(([namespace]) => !knows.has(namespace));
  if (undeclared.length === 0) return STORED_NAMES;
  const applied = appliedRenames(sql);
  const releases = undeclared.flatMap(([namespace, versions]) => {
    return versions.map((version) => new Map([[namespace, version]]));
  });
  return eitherNames(releases.map((release) => renamesAfter(applied, release)));
}
