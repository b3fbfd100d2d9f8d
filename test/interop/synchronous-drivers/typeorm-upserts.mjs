// node typeorm-upserts.mjs: what the manual lists among the things that TypeORM does with better-sqlite3 too.
import { deepStrictEqual } from 'node:assert';
import process from 'node:process';
import { connect } from 'quorate';
import { isolateTransactions, typeormDriver } from 'quorate/typeorm';
import { DataSource, EntitySchema } from 'typeorm';

const database = connect({ servers: [process.env.QUORATE_SERVERS], database: 'typeorm-upserts' });
const columns = {
  id: { type: 'uuid', primary: true, generated: 'uuid' },
  email: { type: String, unique: true },
};

for (const options of [
  { type: 'better-sqlite3', database: ':memory:' },
  { type: 'expo', database: 'app', driver: typeormDriver({ database }) },
]) {
  const entities = [new EntitySchema({ name: 'Member', columns })];
  const source = new DataSource({ ...options, entities, synchronize: true });
  // Quorate is only linked into this project, and so cannot import its TypeORM.
  if (options.type === 'expo') isolateTransactions(source);
  await source.initialize();
  const members = source.getRepository('Member');
  const stored = await members.save({ email: 'old' });
  const [fresh, existing] = [{ email: 'new' }, { email: 'old' }];
  await members.upsert([fresh, existing], ['email']);
  deepStrictEqual(await members.findOneBy({ id: fresh.id }), fresh);
  deepStrictEqual(await members.findOneBy({ id: existing.id }), null);
  deepStrictEqual(await members.findOneBy({ email: 'old' }), stored);
}
process.exit(0);
