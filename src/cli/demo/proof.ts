import type { Database, ResultSet } from '../../client/index.ts';
import type { ClusterDatabase } from '../../migrations/index.ts';
import { withDatabase } from '../connection-options.ts';
import type { Ledger } from './ledger.ts';
import { type DemoNode, delay } from './nodes.ts';
import { say, sayTable } from './print.ts';

const AGREE_LIMIT_MS = 20_000;

/**
 * Compares the outcomes reported to clients with the stored rows, and the nodes with each other. `ledgers` is keyed
 * by table name. Returns a message for each mismatch.
 */
export async function prove(
  nodes: readonly DemoNode[],
  leader: ClusterDatabase,
  ledgers: Readonly<Record<string, Ledger>>,
): Promise<string[]> {
  const findings: string[] = [];
  for (const [table, ledger] of Object.entries(ledgers)) {
    findings.push(...(await proveLedger(table, ledger, leader)));
  }
  for (const node of nodes) findings.push(...(await proveIntegrity(node, leader.name)));
  findings.push(...(await proveReplicas(nodes, leader)));
  for (const node of nodes) {
    const { counters } = await leader.cluster.status(node.address);
    say(
      `${node.name}, since its last start: ${counters.syncs} syncs for ${counters.entriesWritten} entries; ` +
        `proposed ${counters.entriesProposed} entries for ${counters.transactionsProposed} transactions`,
    );
  }
  return findings;
}

async function proveLedger(table: string, ledger: Ledger, database: Database): Promise<string[]> {
  const rows = await database.query<{ id: number }>(`SELECT id FROM ${table}`);
  say(
    `${table}: ${ledger.count('committed')} acknowledged, ${ledger.count('rolled-back')} rolled back, ` +
      `${ledger.count('unknown')} unknown, ${rows.length} stored`,
  );
  const errors = [...ledger.errors].map(([code, times]) => `${code} ${times}×`);
  if (errors.length > 0) say(`  failures by code: ${errors.join(', ')}`);
  return ledger.check(new Set(rows.map((row) => row.id))).slice(0, 10);
}

async function proveIntegrity({ name, address }: DemoNode, database: string): Promise<string[]> {
  const options = { servers: [address], database, readFrom: address };
  const check = (replica: Database): Promise<ResultSet> =>
    replica.execute('PRAGMA integrity_check');
  const { rows, executedBy } = await withDatabase(options, check);
  const text = String(rows[0]?.[0]);
  say(`integrity_check on ${name}, executed by node ${executedBy.id}: ${text}`);
  if (executedBy.address !== address)
    return [`the integrity check for ${name} ran on a different node`];
  return text === 'ok' ? [] : [`${name}: integrity_check: ${text}`];
}

/** Waits until all nodes have applied the same log index, then checks that their pages have the same hash. */
async function proveReplicas(
  nodes: readonly DemoNode[],
  leader: ClusterDatabase,
): Promise<string[]> {
  const deadline = performance.now() + AGREE_LIMIT_MS;
  for (;;) {
    const rows = await Promise.all(
      nodes.map(async ({ name, address }) => {
        const { index, pages, sha256 } = await leader.cluster.digest(address, leader.name);
        return [name, String(index), String(pages), sha256];
      }),
    );
    const isSameIn = (column: number): boolean =>
      rows.every((row) => row[column] === rows[0]?.[column]);
    if (isSameIn(1) || performance.now() > deadline) {
      say('checksum of each replica:');
      sayTable(['node', 'index', 'pages', 'sha-256'], rows);
      return isSameIn(1) && isSameIn(2) && isSameIn(3) ? [] : ['the nodes have different data'];
    }
    await delay(100);
  }
}
