import process from 'node:process';
import { type Generated, Kysely } from 'kysely';
import { openDatabase } from 'quorate';
import { QuorateDialect } from 'quorate/kysely';

interface Tables {
  note: { id: Generated<number>; text: string };
}

export const database = await openDatabase({
  name: 'notes',
  migrations: 'migrations',
  consistency: 'lease',
  release: process.env.RELEASE,
});
export const db = new Kysely<Tables>({ dialect: new QuorateDialect({ database }) });
