#!/usr/bin/env node
// Prisma's commands download a native schema engine, which npm does not have. This program takes its place: it passes
// their JSON-RPC requests to the WebAssembly build of the same engine, which runs on better-sqlite3.
import { readFileSync } from 'node:fs';
import process from 'node:process';
import { createInterface } from 'node:readline';
import { parseArgs } from 'node:util';
import { PrismaBetterSqlite3 } from '@prisma/adapter-better-sqlite3';
import { bindMigrationAwareSqlAdapterFactory } from '@prisma/driver-adapter-utils';

const { values, positionals } = parseArgs({
  options: { datasource: { type: 'string' }, datamodels: { type: 'string', multiple: true } },
  strict: false,
});
// These commands only make sure that the database exists, and better-sqlite3 creates it anyway.
if (positionals[0] === 'cli') process.exit(0);

const { SchemaEngine } = await import('@prisma/schema-engine-wasm');

/** This build replays each migration through `executeRaw`, which takes only a single statement. */
class ReplayingDriver extends PrismaBetterSqlite3 {
  async connectToShadowDb() {
    const shadow = await super.connectToShadowDb();
    shadow.executeRaw = ({ sql }) => shadow.executeScript(sql).then(() => 0);
    return shadow;
  }
}

const adapter = bindMigrationAwareSqlAdapterFactory(
  new ReplayingDriver(JSON.parse(values.datasource)),
);
const datamodels = values.datamodels?.map((path) => [path, readFileSync(path, 'utf8')]);
const engine = await SchemaEngine.new({ datamodels }, () => undefined, adapter);

async function answerTo({ method, params }) {
  try {
    // Unlike the native build, this one fails if the history table is missing. Applying no migrations creates it.
    if (method === 'devDiagnostic') {
      const migrationsList = { ...params.migrationsList, migrationDirectories: [] };
      await engine.applyMigrations({ ...params, migrationsList });
    }
    return { result: (await engine[method](params)) ?? null };
  } catch (error) {
    return { error: { data: { message: error.message, error_code: error.code } } };
  }
}

for await (const line of createInterface({ input: process.stdin })) {
  const request = JSON.parse(line);
  console.log(JSON.stringify({ jsonrpc: '2.0', id: request.id, ...(await answerTo(request)) }));
}
