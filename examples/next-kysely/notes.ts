// The node of this instance of the application, and its queries.
import process from 'node:process';
import { type Generated, Kysely } from 'kysely';
import { migrationsFromFolder, type QuorateNode, startNode } from 'quorate';
import { QuorateDialect } from 'quorate/kysely';

interface Tables {
  note: { id: Generated<number>; text: string };
}

interface Instance {
  readonly node: QuorateNode;
  readonly db: Kysely<Tables>;
}

// Next.js loads this module several times in one process, but the process must have only one node.
const kept = globalThis as { instance?: Promise<Instance> | undefined };

export function open(): Promise<Instance> {
  kept.instance ??= start().catch((error) => {
    kept.instance = undefined; // the next call tries again
    throw error;
  });
  return kept.instance;
}

async function start(): Promise<Instance> {
  const { ADDRESS = '127.0.0.1:9001', PEERS, PORT = '3000', DATA = `data/${PORT}` } = process.env;
  const migrations = await migrationsFromFolder('migrations');
  const node = await startNode({ dir: DATA, address: ADDRESS, peers: PEERS?.split(',') });
  try {
    const database = node.database('notes', { schema: { migrations } });
    await node.ready();
    const dialect = new QuorateDialect({ database, settleOutcomes: true });
    return { node, db: new Kysely<Tables>({ dialect }) };
  } catch (error) {
    await node.close();
    throw error;
  }
}

export async function latestNotes(): Promise<{ id: number; text: string }[]> {
  const { db } = await open();
  return db.selectFrom('note').selectAll().orderBy('id', 'desc').limit(100).execute();
}

export async function addNote(text: string): Promise<void> {
  const { db } = await open();
  await db.insertInto('note').values({ text }).execute();
}
