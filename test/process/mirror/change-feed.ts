import type { Rows } from './mirror.ts';
import type { Tenant } from './tenant.ts';

/** Runs `write`, and checks that a change feed reports the documents that it leaves, as the mirror has them. */
export async function compareChangeFeed(tenant: Tenant, write: () => Promise<void>): Promise<void> {
  const feed = tenant.client.changes({ rows: ['document', 'article', 'revision'] });
  // A write of the same client waits until the feed has started.
  await tenant.commit([]);
  const first = tenant.revision;
  await write();
  await tenant.commit([]);
  const documents = new Map<unknown, Rows[number]>();
  for await (const { table, old, new: row, omitted } of feed) {
    if (table === 'revision' && row?.id === tenant.revision) break;
    if (table !== 'document') continue;
    documents.delete(old?.id);
    if (row === null) continue;
    // A change leaves out a value above 1 MB, which the application then reads itself.
    const whole = omitted?.length ? await tenant.client.first(byId(row.id)) : row;
    if (whole !== undefined) documents.set(row.id, whole);
  }
  const rows = [...documents.values()].sort((a, b) => Number(a.id) - Number(b.id));
  const sql = `select * from document where revision > ${first} order by id`;
  tenant.mirror.expectSame(rows, sql, `the change feed of ${tenant.name}`);
}

function byId(id: unknown): string {
  return `select * from document where id = ${id}`;
}
