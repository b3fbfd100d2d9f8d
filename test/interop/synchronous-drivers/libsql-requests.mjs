// Runs each argument three times through @libsql/client. Before each run, it sends a statement with the word "boundary".
import process from 'node:process';
import { createClient } from '@libsql/client';

const client = createClient({ url: 'file:counted.db' });
await client.executeMultiple(
  "CREATE TABLE t (id INTEGER PRIMARY KEY, name TEXT); INSERT INTO t VALUES (1, 'a')",
);
for (const sql of process.argv.slice(2)) {
  for (const value of [1, 2, 3]) {
    await client.execute("SELECT 'boundary'");
    await client.execute(sql, [value]);
  }
}
