import { firstFew } from '../base/index.ts';
import { find, foldCase, nameAt, wordsOf } from '../sql/index.ts';
import { FINGERPRINT, fingerprintOf } from './situation.ts';
import { isInternalName } from './tables.ts';

/** A row of sqlite_schema. */
type Definition = readonly [type: string, name: string, table: string, sql: string];

interface Evidence {
  /** The fingerprint that the schema should have. */
  readonly fingerprint: string;
  /** The objects, the oldest first. */
  readonly schema: readonly Definition[];
  /** For each migration that has recorded them: the definitions before and after it, under keys such as 'table user'. */
  readonly history: readonly (Readonly<Record<string, readonly [unknown, string | null]>> | null)[];
}

/** Returns the argument of `driftText`. */
export const DRIFT_EVIDENCE = `select json_object(
  'fingerprint', (select value from __quorate_schema_control where ns = '' and key = '${FINGERPRINT}'),
  'schema', json((select json_group_array(json_array(type, name, tbl_name, sql))
    from (select * from sqlite_schema where sql is not null order by rowid))),
  'history', json((select json_group_array(json(coalesce(json_extract(x, '$.step1.changes'), json_extract(x, '$.changes1'))))
    from (select x from __quorate_schema_history order by seq)))) as evidence`;

/** The most objects that a message names. Each that is tried as a cause costs a fingerprint of the whole schema. */
const OBJECTS_MAX = 8;

interface Difference {
  readonly text: string;
  readonly found?: Definition | undefined;
  readonly expected?: Definition | undefined;
}

/**
 * Says what was changed outside of migrations. The history lacks the objects of a baseline, of repeatable SQL and of
 * accepted drift. So differences are named as the cause only if undoing them gives the recorded fingerprint.
 */
export function driftText(evidence: string): string {
  const { fingerprint, schema, history }: Evidence = JSON.parse(evidence);
  const all = differencesOf(schema, history);
  const added = all.filter(({ expected }) => expected === undefined).reverse();
  const altered = all.filter(({ expected }) => expected !== undefined);
  const newest = added.slice(0, OBJECTS_MAX).map((_, i) => added.slice(0, i + 1));
  const singles = altered.slice(0, OBJECTS_MAX).map((each) => [each]);
  const both = altered.length === 0 ? [] : [[], ...newest].map((some) => [...altered, ...some]);
  const cause = [all, ...newest, ...singles, ...both].find((some) => {
    const removed = new Set(some.map(({ found }) => found));
    const restored = some.flatMap(({ expected }) => (expected ? [expected] : []));
    return (
      fingerprintOf([...schema.filter((each) => !removed.has(each)), ...restored]) === fingerprint
    );
  });
  const list = (some: readonly Difference[]): string =>
    firstFew(some, OBJECTS_MAX, ({ text }) => text);
  if (cause !== undefined) return `What differs: ${list(cause)}`;
  const doubt =
    'The history cannot tell exactly what differs, because it lacks what a baseline, repeatable SQL, accepted drift or an earlier version of Quorate has defined';
  return all.length === 0
    ? doubt
    : `${doubt}. Compared with the history alone: ${list([...altered, ...added])}`;
}

function differencesOf(schema: Evidence['schema'], history: Evidence['history']): Difference[] {
  const recorded = new Map(history.flatMap((changes) => Object.entries(changes ?? {})));
  const differences: Difference[] = [];
  for (const found of schema.filter(([, name]) => !isInternalName(name))) {
    const [type, name] = found;
    const key = `${type} ${foldCase(name)}`;
    const sql = recorded.get(key)?.[1];
    recorded.delete(key);
    if (sql === found[3]) continue;
    const expected = sql ? definitionOf(key, sql) : undefined;
    if (expected && fingerprintOf([expected]) === fingerprintOf([found])) continue;
    differences.push({
      text: `${type} ${name} was ${expected ? 'changed' : 'added'}`,
      found,
      expected,
    });
  }
  for (const [key, [, sql]] of recorded) {
    if (sql !== null)
      differences.push({ text: `${key} was dropped`, expected: definitionOf(key, sql) });
  }
  return differences;
}

function definitionOf(key: string, sql: string): Definition {
  const [type] = key.split(' ');
  const name = key.slice(type.length + 1);
  if (type === 'table' || type === 'view') return [type, name, name, sql];
  const words = wordsOf(sql);
  return [type, name, nameAt(words, find(words, ['on']) + 1).name, sql];
}
