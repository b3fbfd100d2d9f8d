import type {
  AnyDatabase,
  CallOptions,
  Cluster,
  Finding,
  FindingKind,
  PlainRow,
  Transaction,
} from '../../client/index.ts';
import { firstFew, type Member, QuorateError } from '../../common/base/index.ts';
import {
  DRIFT_EVIDENCE,
  DRIFTED,
  driftText,
  type SchemaTables,
  TABLES_EXIST,
} from '../../common/migration-rules/index.ts';
import { indexDefinition, missingKeyColumn } from '../../common/sql/index.ts';
import type { Migrations } from '../define.ts';
import { type HistoryRow, historyOf } from '../recorded.ts';
import { knownEntries } from './goal.ts';
import { judgeOrder } from './merged-order.ts';
import { readOverview, tablesOf } from './status.ts';
import { brokenHistory, differences } from './verify-history.ts';

export interface VerifyOptions extends CallOptions {
  /** Migrations to compare with the applied ones. */
  readonly migrations?: readonly Migrations[] | undefined;
  /** The only namespace to verify. Default: all in the database, and those of `migrations`. */
  readonly namespace?: string | undefined;
  /** The cluster whose members are asked which migrations they have applied. */
  readonly cluster?: Cluster | undefined;
}

const SHOWN = 10;
const VERSIONS = 'select ns, version from __quorate_schema_state order by ns';
const QUOTING_INDEXES = `select sql, (select json_group_array(name) from pragma_table_xinfo(tbl_name)) as columns
  from sqlite_schema where type = 'index' and sql like '%"%'`;

/**
 * Checks that a database is as its migrations left it: the history is intact and matches the declared migrations, the
 * schema was not changed by hand, no index is on a missing column, and foreign keys and integrity_check (which reads all
 * pages) pass. Also lists finished tasks and each node's progress. Changes nothing. Throws QuorateError if the database is unreachable.
 * @example const bad = (await verifySchema(database, { migrations: [migrations] })).filter(({ ok }) => !ok);
 */
export async function verifySchema(
  database: AnyDatabase,
  { migrations = [], namespace, cluster, ...call }: VerifyOptions = {},
): Promise<readonly Finding[]> {
  const ask: RunQuery = (sql) => database.query(sql, [], call);
  const exist = await ask(TABLES_EXIST);
  const wanted = { migrations, namespace };
  // Run the queries in one read transaction, so that a concurrent migration cannot make their results inconsistent.
  const read = { ...call, mode: 'read' } as const;
  const findings =
    exist.length === 0
      ? missing([], wanted)
      : await database.transaction((tx) => inTables(tx, wanted), read);
  for (const declared of migrations.filter(
    (each) => (namespace ?? each.namespace) === each.namespace,
  )) {
    const recorded = declared.asRecorded(await historyOf(database, declared.namespace, 0, call));
    const { refusal } = await judgeOrder(database, declared, recorded, call);
    if (refusal) findings.push(finding('migrations', declared.namespace, [refusal.message], ''));
  }
  const { waits } = await readOverview(database, namespace, call);
  const members = (await cluster?.members(call)) ?? [];
  for (const { obstacle, namespace: subject, migration, why, commands } of waits) {
    if (obstacle !== 'repair') continue;
    findings.push(finding('failed', subject, [`${migration}: ${why}`], '', commands));
  }
  findings.push(await foreignKeys(ask), await integrity(ask), ...(await ruinedIndexes(ask)));
  if (cluster === undefined) return findings;
  const nodes = members.map((member) => nodeFinding(database, cluster, member, call));
  return [...findings, ...(await Promise.all(nodes))];
}

type RunQuery = (sql: string) => Promise<PlainRow[]>;

type Wanted = Pick<VerifyOptions, 'namespace'> & { readonly migrations: readonly Migrations[] };

async function inTables(tx: Transaction<PlainRow>, wanted: Wanted): Promise<Finding[]> {
  const tables = await tablesOf((sql) => tx.query(sql));
  const applied: string[] = [];
  const findings: Finding[] = [];
  for (const ns of tables.namespaces) {
    const own = await historyOf(tx, ns);
    if (own.length === 0) continue;
    applied.push(ns);
    if (wanted.namespace !== undefined && wanted.namespace !== ns) continue;
    const broken = brokenHistory(own, tables.of(ns).state);
    findings.push(
      finding('history', ns, broken, `the history of ${own.length} migrations is intact`),
    );
    const declared = wanted.migrations.find(({ namespace }) => namespace === ns);
    if (declared === undefined) continue;
    const different = differences(declared, own);
    const texts = different.map(({ text }) => text);
    const commands = different.flatMap(({ command }) => (command === undefined ? [] : [command]));
    findings.push(finding('migrations', ns, texts, declaredText(declared, own), commands));
  }
  findings.push(...missing(applied, wanted), await drift(tx, tables));
  // Report which nodes have finished each task declared with `nodeTask`. Unfinished tasks are not recorded.
  for (const ns of tables.namespaces) {
    for (const [name, nodes] of tables.of(ns).tasks) {
      findings.push(
        finding('tasks', ns, [], `task ${name} has finished on ${[...nodes].join(', ')}`),
      );
    }
  }
  return findings;
}

/** Reports namespaces that the caller named but that have no applied migration, a sign of the wrong database. */
function missing(applied: readonly string[], { migrations, namespace }: Wanted): Finding[] {
  const declared = migrations
    .filter((each) => knownEntries(each).length > 0)
    .map((each) => each.namespace);
  const expected = namespace === undefined ? declared : [namespace];
  const found =
    applied.length === 0
      ? 'in this database'
      : `in this namespace; the database has migrations in ${applied.join(', ')}`;
  const text = `no migration is applied ${found}`;
  const absent = expected.filter((each) => !applied.includes(each));
  const subjects = migrations.length === 0 && applied.length === 0 ? [namespace ?? ''] : absent;
  return subjects.map((subject) => finding('history', subject, [text], ''));
}

/** Names the declared migrations that are not applied yet. That is no error, but the report must show it. */
function declaredText(migrations: Migrations, applied: readonly HistoryRow[]): string {
  const names = new Set(applied.map(({ name }) => name));
  const { program } = migrations.asRecorded(applied);
  const open = program.manifest.entries.filter(({ name }) => !names.has(name));
  if (open.length === 0) return 'the declared migrations match the applied ones';
  return `the applied migrations are unchanged; pending: ${firstFew(open, SHOWN, ({ name }) => name)}`;
}

function finding(
  check: FindingKind,
  subject: string,
  problems: readonly string[],
  fine: string,
  commands: Finding['commands'] = [],
): Finding {
  const ok = problems.length === 0;
  return { check, ok, subject, text: ok ? fine : firstFew(problems, SHOWN), commands };
}

async function drift(tx: Transaction<PlainRow>, { isDrifted }: SchemaTables): Promise<Finding> {
  const rows = isDrifted ? await tx.query(DRIFT_EVIDENCE) : [];
  const problems = rows.map(({ evidence }) => `${DRIFTED}. ${driftText(String(evidence))}`);
  const commands = isDrifted ? [['accept-drift']] : [];
  return finding(
    'drift',
    '',
    problems,
    'the schema was not changed outside of migrations',
    commands,
  );
}

async function foreignKeys(ask: RunQuery): Promise<Finding> {
  const rows = await ask(
    'select "table" as child, parent, count(*) as n from pragma_foreign_key_check group by 1, 2',
  );
  const problems = rows.map(
    ({ child, parent, n }) => `${n} rows of ${child} refer to a missing row of ${parent}`,
  );
  return finding('foreign-keys', '', problems, 'no foreign key is violated');
}

async function integrity(ask: RunQuery): Promise<Finding> {
  const rows = await ask('pragma integrity_check');
  const problems = rows.map(({ integrity_check: text }) => String(text)).filter((t) => t !== 'ok');
  return finding('integrity', '', problems, 'integrity_check found no corruption');
}

/** Finds the indexes on a missing column, which a lenient migration or a stored schema may have. */
async function ruinedIndexes(ask: RunQuery): Promise<Finding[]> {
  const problems = (await ask(QUOTING_INDEXES)).flatMap(({ sql, columns }) => {
    const index = indexDefinition(String(sql));
    const missing = index && missingKeyColumn(index, JSON.parse(String(columns)));
    if (index === undefined || missing === undefined) return [];
    return `the index ${index.name} has the string "${missing}" as a key, since ${index.table} has no such column: drop it in a new migration, and create it with the intended column or expression`;
  });
  return problems.length === 0 ? [] : [finding('indexes', '', problems, '')];
}

async function nodeFinding(
  database: AnyDatabase,
  cluster: Cluster,
  { id, address, role }: Member,
  call: CallOptions,
): Promise<Finding> {
  const subject = `${id} at ${address}`;
  try {
    const { applied, commit } = await cluster.status(address, call);
    const there = { ...call, consistency: 'local', readFrom: address } as const;
    const at = role === 'spare' ? [] : await database.query(VERSIONS, [], there).catch(() => []);
    const versions = at.map(({ ns, version }) => `${ns} ${version}`).join(', ');
    const text = `has applied ${applied} of ${commit} committed log entries${versions === '' ? '' : `, schema version ${versions}`}`;
    return finding('nodes', subject, [], text);
  } catch (error) {
    if (!(error instanceof QuorateError)) throw error;
    return finding(
      'nodes',
      subject,
      [`the node does not respond: ${error.code}: ${error.message}`],
      '',
    );
  }
}
