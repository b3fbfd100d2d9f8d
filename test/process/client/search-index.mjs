import { appendFileSync, existsSync, readFileSync } from 'node:fs';
import process from 'node:process';
import { connect } from 'quorate';

// Keeps a search index as docs/build/change-feeds.md says: a file to which each change is appended.
const [file, server] = process.argv.slice(2);
const lines = existsSync(file) ? readFileSync(file, 'utf8').split('\n').slice(0, -1) : [];
const append = (line) => appendFileSync(file, `${JSON.stringify(line)}\n`);
const db = connect({ servers: [server], database: 'app' });
let last = JSON.parse(lines.at(-1) ?? '{"index":0}').index;
for (;;) {
  if (last === 0) append({ index: 0, isCleared: true });
  try {
    for await (const { index, old, new: row } of db.changes({ rows: ['item'], after: last })) {
      append({ index, removed: old?.id, row });
      last = index;
    }
  } catch (error) {
    if (error.code !== 'CHANGES_LOST') throw error;
    last = 0;
  }
}
