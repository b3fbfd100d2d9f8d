import { AsyncLocalStorage } from 'node:async_hooks';
import { execFileSync } from 'node:child_process';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest';
import {
  type Database,
  type QuorateNode,
  type StatementEvent,
  startNode,
} from '../../../dist/index.js';
import { freePort } from '../../support/processes/processes.ts';

/* What `quorate:statement` tells, and the recipes of docs/operate/tracing.md. */

let node: QuorateNode;
let db: Database;
let events: StatementEvent[] = [];
const hear = (message: unknown): void => void events.push(message as StatementEvent);

beforeAll(async () => {
  node = await startNode({ temporary: true });
  await node.ready();
  db = node.database('app');
  await db.execute('CREATE TABLE t (a UNIQUE)');
});
afterAll(() => node.close());
afterEach(() => {
  unsubscribe('quorate:statement', hear);
  events = [];
});

const told = () =>
  events.map(({ sql, rows, rowsAffected, error }) => [sql, rows, rowsAffected, error?.code]);

it('reports the text, the rows and the error of each call', async () => {
  subscribe('quorate:statement', hear);
  await db.execute('INSERT INTO t VALUES (?), (?)', ['secret', 2]);
  expect(await db.query('SELECT a FROM t')).toHaveLength(2);
  await expect(db.execute('INSERT INTO t VALUES (2)')).rejects.toThrow('UNIQUE');
  await db.batch(['INSERT INTO t VALUES (3)', 'SELECT count(*) FROM t']);
  for await (const row of db.stream('SELECT a FROM t')) expect(row).toBeDefined();
  await db.transaction(async (tx) => tx.execute('DELETE FROM t WHERE a = 3'));
  expect(told()).toEqual([
    ['INSERT INTO t VALUES (?), (?)', 0, 2, undefined],
    ['SELECT a FROM t', 2, 0, undefined],
    ['INSERT INTO t VALUES (2)', 0, 0, 'SQLITE_CONSTRAINT'],
    ['INSERT INTO t VALUES (3); SELECT count(*) FROM t', 1, 1, undefined],
    ['SELECT a FROM t', 3, 0, undefined],
    ['DELETE FROM t WHERE a = 3', 0, 1, undefined],
    ['commit', 0, 0, undefined],
  ]);
  const [first] = events;
  expect(first.database).toBe('app');
  expect(first.durationMs).toBeGreaterThan(0);
  expect(JSON.stringify(first)).not.toContain('secret');
  expect(first.parameters()).toEqual([['secret', 2]]);
  unsubscribe('quorate:statement', hear);
  await db.query('SELECT 1');
  expect(events).toHaveLength(7);
});

it('runs in the context of the caller, so that a trace finds its parent', async () => {
  const request = new AsyncLocalStorage<number>();
  const seen: unknown[] = [];
  const look = (): void => void seen.push(request.getStore());
  subscribe('quorate:statement', look);
  const ask = (id: number) => request.run(id, () => db.query('SELECT 1'));
  await Promise.all([1, 2, 3].map(ask));
  unsubscribe('quorate:statement', look);
  expect(seen.toSorted()).toEqual([1, 2, 3]);
});

/** A fake package that writes what it is told, one JSON a line. */
const PACKAGES = {
  pino: `const say = (level) => (fields, message) => console.log(JSON.stringify({ level, message, ...fields }));
    export default () => ({ debug() {}, info: say('info'), warn: say('warn'), error: say('error') });`,
  '@opentelemetry/api': `export const SpanKind = { CLIENT: 2 }; export const SpanStatusCode = { ERROR: 2 };
    export const trace = { getTracer: () => ({ startSpan: (name, options) => ({
      setAttribute: (key, value) => { options.attributes[key] = value; },
      setStatus: (status) => { options.status = status; },
      end: (at) => console.log(JSON.stringify({ name, ...options, ms: at - options.startTime })),
    }) }) };`,
};
const PROGRAM = `
const db = (await import('quorate')).startNode({ temporary: true }).then(async (own) => {
  await own.ready();
  const app = own.database('app');
  await app.query('SELECT 1 AS one');
  await app.query('SELECT ? FROM nowhere', ['secret']).catch(() => undefined);
  await own.close();
});
await db;
if (typeof node !== 'undefined') await node.close();
`;

it.each(['pino', '@opentelemetry/api'] as const)(
  'the recipe for %s works as it stands',
  async (name) => {
    const port = await freePort();
    const root = fileURLToPath(new URL('../../..', import.meta.url));
    const blocks = readFileSync(join(root, 'docs/operate/tracing.md'), 'utf8').matchAll(
      /```js\n([\s\S]*?)```/g,
    );
    const recipe = [...blocks].map(([, code]) => code).find((code) => code.includes(`'${name}'`));
    const project = mkdtempSync(join(tmpdir(), 'quorate-recipe-'));
    try {
      const place = join(project, 'node_modules', name);
      mkdirSync(place, { recursive: true });
      writeFileSync(join(place, 'package.json'), '{"type":"module","exports":"./index.js"}');
      writeFileSync(join(place, 'index.js'), PACKAGES[name]);
      symlinkSync(root, join(project, 'node_modules', 'quorate'));
      const file = join(project, 'recipe.mjs');
      writeFileSync(file, `${recipe}${PROGRAM}`.replaceAll(':9001', `:${port}`));
      const output = execFileSync(process.execPath, [file], {
        cwd: dirname(file),
        encoding: 'utf8',
        timeout: 30_000,
      });
      const lines = output
        .trim()
        .split('\n')
        .map((line) => JSON.parse(line));
      expect(output).not.toContain('secret');
      const failed = { pino: { level: 'warn', code: 'SQLITE_ERROR', database: 'app' } };
      const span = {
        name: 'SELECT app',
        status: expect.objectContaining({ code: 2 }),
        ms: expect.any(Number),
      };
      expect(lines).toContainEqual(expect.objectContaining(name === 'pino' ? failed.pino : span));
    } finally {
      rmSync(project, { recursive: true });
    }
  },
);
