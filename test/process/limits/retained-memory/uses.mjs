// Every way into a database, and every long operation. Each function opens what an application would keep open, and
// returns one turn of its work. The data keeps its size, so whatever grows from turn to turn is a leak.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { request } from 'node:http';
import { connect as dial } from 'node:net';
import { json } from 'node:stream/consumers';
import { promisify } from 'node:util';
import knex from 'knex';
import { Kysely, sql } from 'kysely';
import BetterSqlite3 from 'quorate/better-sqlite3';
import { quorateConnector } from 'quorate/db0';
import { drizzle } from 'quorate/drizzle';
import { quorateClient } from 'quorate/knex';
import { QuorateDialect } from 'quorate/kysely';
import { createClient } from 'quorate/libsql';
import { DatabaseSync } from 'quorate/node-sqlite';
import { PrismaQuorate } from 'quorate/prisma';
import { sqlite3 } from 'quorate/sqlite3';
import { typeormDriver } from 'quorate/typeorm';
import { WebSocket } from 'ws';
import {
  decodeClientResponse,
  encodeClientRequest,
  MessageReader,
} from '../../../../dist/common/wire/index.js';

export const SCHEMA = `CREATE TABLE note (id INTEGER PRIMARY KEY, n INTEGER, text TEXT);
  INSERT INTO note VALUES (1, 0, hex(randomblob(4000)))`;
const READ = 'SELECT * FROM note';
const WRITE = 'UPDATE note SET n = n + 1';
const ENDLESS =
  'WITH RECURSIVE c(x) AS (SELECT 1 UNION ALL SELECT x + 1 FROM c) SELECT x, text FROM c, note';
/** Like the signal with which an application shuts down, it outlives all calls. */
const { signal } = new AbortController();

function inOrder(statements, run) {
  return async () => {
    for (const statement of statements) await run(statement);
  };
}

/** A turn for an interface that takes BEGIN and COMMIT as SQL. */
const bySql = (run) => inOrder([READ, 'BEGIN', WRITE, 'COMMIT'], run);

const statements = (db) => async () => {
  await db.query(READ, [], { signal });
  await db.batch([WRITE, READ], 'write', { signal });
  await assert.rejects(db.query('SELECT * FROM missing'), { code: 'SQLITE_ERROR' });
  for await (const _row of db.stream(READ, [], { signal })) break;
};

const transactions = (db) => () => db.transaction((tx) => tx.execute(WRITE), { signal });

function pipelined(node, name) {
  const turn = transactions(node.database(name, { pipelined: true }));
  return () => Promise.all([turn(), turn()]);
}

async function longTransaction(db, mode) {
  const tx = await db.transaction(mode, { signal });
  return () => tx.query(mode === 'read' ? READ : `${WRITE} RETURNING *`);
}

/** Consumes a feed in the background, since it reports at its own pace. Its failure or end fails the process. */
function follow(feed) {
  void (async () => {
    for await (const _event of feed);
    assert.fail('a feed has ended');
  })();
}

async function send(url, body) {
  const sent = request(url, { method: body === undefined ? 'GET' : 'POST' });
  const [response] = await once(sent.end(JSON.stringify(body)), 'response');
  assert.equal(response.statusCode, 200);
  return response;
}

function dropIn(connection) {
  const write = connection.prepare(WRITE);
  return () => {
    connection.prepare(READ).all();
    connection.exec('BEGIN');
    write.run();
    connection.exec('COMMIT');
  };
}

/** `onLeader`, `onFollower` and `remote` are handles of the database `name`, which no other use shares. */
export const USES = {
  'statements on the leader': ({ onLeader }) => statements(onLeader),
  'statements on a follower': ({ onFollower }) => statements(onFollower),
  'statements through connect()': ({ remote }) => statements(remote),
  'transactions on the leader': ({ onLeader }) => transactions(onLeader),
  'transactions on a follower': ({ onFollower }) => transactions(onFollower),
  'transactions through connect()': ({ remote }) => transactions(remote),
  'pipelines on the leader': ({ leader, name }) => pipelined(leader, name),
  'pipelines on a follower': ({ follower, name }) => pipelined(follower, name),
  'local reads':
    ({ onLeader }) =>
    () =>
      onLeader.local.all(READ),
  'sessions that nobody closes':
    ({ onFollower }) =>
    () =>
      onFollower.session().query(READ),
  'a repeated idempotency key':
    ({ remote }) =>
    () =>
      remote.execute(WRITE, [], { key: 'k', signal }),
  'handles that come and go':
    ({ follower, name }) =>
    async () => {
      await follower.ready();
      const db = follower.database(name, { timeoutMs: 60_000 });
      await (await db.connection({ signal })).query(READ);
      await db.close();
    },
  'aborted calls':
    ({ remote }) =>
    async () => {
      const caller = new AbortController();
      const reading = remote.query(READ, [], { signal: caller.signal });
      caller.abort();
      await assert.rejects(reading, { code: 'ABORTED' });
    },

  async 'a dedicated connection'({ remote }) {
    const connection = await remote.connection();
    return bySql((statement) => connection.execute(statement));
  },
  'a long transaction on a follower': ({ onFollower }) => longTransaction(onFollower, 'write'),
  'a long transaction through connect()': ({ remote }) => longTransaction(remote, 'write'),
  'a long read transaction': ({ remote }) => longTransaction(remote, 'read'),
  async 'savepoints in a long transaction'({ onLeader }) {
    const tx = await onLeader.transaction('write');
    return () => tx.savepoint((inner) => inner.query(READ));
  },
  'a long stream'({ remote }) {
    const rows = remote.stream(ENDLESS, [], { timeoutMs: Number.POSITIVE_INFINITY });
    return async () => assert.equal((await rows.next()).done, false);
  },
  async 'long feeds and live queries'({ onFollower, http, name }) {
    // The log of changed rows is data that grows, so its rows must be small.
    await onFollower.execute("UPDATE note SET text = ''");
    follow(onFollower.changes({ signal }));
    follow(onFollower.changes({ rows: ['note'], signal }));
    follow(onFollower.live(READ, [], { signal }));
    follow(await send(`http://${http}/${name}/quorate/changes?rows=note`));
    return () => onFollower.execute(WRITE);
  },
  'live queries that come and go':
    ({ remote }) =>
    async () => {
      for await (const _rows of remote.live(READ, [], { signal })) break;
    },
  'a long lock': ({ remote }) =>
    new Promise((resolve) => {
      void remote.lock('long', {}, (lock) => {
        resolve(() => lock.batch([WRITE, READ]));
        return once(signal, 'abort');
      });
    }),
  'jobs and their locks':
    ({ remote }) =>
    async () => {
      const job = await new Promise((resolve) => {
        const started = remote.once('job', { every: '1d', signal }, async () => resolve(started));
      });
      await job.close();
      // This makes the job due again.
      await remote.execute('DELETE FROM __quorate_job');
    },

  'libSQL over HTTP'({ http, name }) {
    const requests = ['BEGIN', WRITE, READ, 'COMMIT'].map((sql) => ({
      type: 'execute',
      stmt: { sql },
    }));
    let baton = null;
    return async () => {
      const answer = await json(
        await send(`http://${http}/${name}/v3/pipeline`, { baton, requests }),
      );
      assert(answer.results.every(({ type }) => type === 'ok'));
      baton = answer.baton;
      await json(await send(`http://${http}/${name}/`, { statements: [READ] }));
    };
  },
  async 'libSQL over a WebSocket'({ http, name }) {
    const socket = new WebSocket(`ws://${http}/${name}`, 'hrana3');
    const exchange = async (message) => {
      socket.send(JSON.stringify(message));
      assert.match(JSON.parse((await once(socket, 'message'))[0]).type, /_ok$/);
    };
    let id = 0;
    const ask = (request) => exchange({ type: 'request', request_id: ++id, request });
    await once(socket, 'open');
    await exchange({ type: 'hello', jwt: null });
    await ask({ type: 'open_stream', stream_id: 1 });
    return bySql((sql) => ask({ type: 'execute', stream_id: 1, stmt: { sql } }));
  },
  async 'the dqlite protocol'({ leader, name }) {
    const socket = dial(Number(leader.address.split(':')[1]), '127.0.0.1');
    const reader = new MessageReader();
    const ask = async (request) => {
      socket.write(encodeClientRequest(request));
      let message;
      while (message === undefined) {
        reader.push((await once(socket, 'data'))[0]);
        message = reader.next();
      }
      assert.notEqual(decodeClientResponse(message.type, message.body).type, 'failure');
    };
    socket.write(Uint8Array.of(1, 0, 0, 0, 0, 0, 0, 0));
    await ask({ type: 'open', name, flags: 0n, vfs: 'volatile' });
    // Larger rows would take several messages.
    const read = 'SELECT substr(text, 1, 3000) FROM note';
    return inOrder([read, 'BEGIN', read, WRITE, 'COMMIT'], (sql) =>
      ask({
        type: sql === read ? 'query-sql' : 'exec-sql',
        schema: 0,
        db: 0n,
        sql,
        parameters: [],
      }),
    );
  },

  db0({ onLeader: database }) {
    const connector = quorateConnector({ database, settleOutcomes: true });
    return inOrder([READ, WRITE], (statement) => connector.prepare(statement).run());
  },
  Drizzle({ onLeader: database }) {
    const db = drizzle({ database });
    return () => db.transaction((tx) => tx.run(WRITE)).then(() => db.all(READ));
  },
  Knex({ onLeader: database }) {
    const db = knex({ client: quorateClient({ database }), useNullAsDefault: true });
    return () => db.transaction((tx) => tx.raw(WRITE)).then(() => db.raw(READ));
  },
  Kysely({ onLeader: database }) {
    const db = new Kysely({ dialect: new QuorateDialect({ database }) });
    return async () => {
      await db.transaction().execute((tx) => sql.raw(WRITE).execute(tx));
      await sql.raw(READ).execute(db);
    };
  },
  'the libSQL adapter'({ onLeader: database }) {
    const client = createClient({ database });
    return () => client.batch([WRITE, READ]);
  },
  async Prisma({ onLeader: database }) {
    const adapter = await new PrismaQuorate({ database }).connect();
    return async () => {
      const tx = await adapter.startTransaction();
      await tx.queryRaw({ sql: `${WRITE} RETURNING *`, args: [], argTypes: [] });
      await tx.commit();
    };
  },
  async 'sqlite3 after a pragma'({ onLeader: database, name }) {
    const driver = new (sqlite3({ database }).Database)(name);
    const all = promisify(driver.all.bind(driver));
    await all('PRAGMA foreign_keys = OFF');
    return bySql(all);
  },
  async TypeORM({ onLeader: database }) {
    const first = await typeormDriver({ database }).openDatabaseAsync();
    const ofRunner = first.another({ admit() {}, succeeded() {}, failed() {} });
    return bySql((statement) => ofRunner.runAsync(statement));
  },
  'better-sqlite3 after a pragma'({ name }) {
    const connection = new BetterSqlite3(name);
    connection.pragma('foreign_keys = OFF');
    return dropIn(connection);
  },
  'node:sqlite': ({ name }) => dropIn(new DatabaseSync(name)),
};
