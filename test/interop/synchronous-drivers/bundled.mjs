// Uses a copy of a driver that quorate/register cannot recognise, as in a bundle. Prints what it gets from three databases.
import { cpSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import process from 'node:process';

const [, , driver] = process.argv;
const copy = `./build-${process.pid}`;
cpSync(`node_modules/${driver}`, copy, { recursive: true });
const main = driver === 'libsql' ? 'index.js' : 'lib/index.js';
writeFileSync(`${copy}/package.json`, JSON.stringify({ name: 'application', main }));
const require = createRequire(import.meta.url);
// The real driver has loaded its addon before, which the copy may share.
new (require(driver))(':memory:').close();
const Database = require(copy);

function outcomeOf(file) {
  try {
    return new Database(file).prepare('SELECT 42 AS answer').get().answer;
  } catch ({ message }) {
    return message;
  }
}

console.log(JSON.stringify([':memory:', 'bundled.db', 'private.db'].map(outcomeOf)));
