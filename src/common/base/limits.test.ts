import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import type { LIMITS } from './limits.ts';

const WRITES = 'core/machine/writer/transactions.test.ts';
const READER = 'core/machine/reader/reader.test.ts';
const SERVER = 'core/server/server.test.ts';
const TAKER = 'core/node/snapshots/taker.test.ts';
const SNAPSHOT = 'is taken after so many %s, and leaves no more of the log than its bytes';

/** For each limit, the test that reaches it and shows that other work continues. */
const TESTS: Readonly<Record<keyof typeof LIMITS, readonly [file: string, test: string]>> = {
  clientMessageBytes: [
    'client/links/message-limit.test.ts',
    'a write too large for a message is refused alone, and nothing of it is sent',
  ],
  raftHeaderBytes: [
    'common/wire/raft/decoder.test.ts',
    'a header or an entry above its limit is refused before its content arrives, and only on its own connection',
  ],
  raftPayloadBytes: [
    'common/wire/raft/decoder.test.ts',
    'a header or an entry above its limit is refused before its content arrives, and only on its own connection',
  ],
  appendEntriesBytes: ['core/raft/log-tail.test.ts', 'a batch respects both limits'],
  appendEntriesCount: ['core/raft/log-tail.test.ts', 'a batch respects both limits'],
  replicationWindowBytes: [
    'core/raft/raft.test.ts',
    'messages and the window stay within their limits',
  ],
  transactionBytes: [WRITES, 'refuse a transaction that is too large'],
  singleEntryBytes: [
    'core/machine/large-transactions.test.ts',
    'takes one entry while a member cannot read several, and has the limit of one',
  ],
  entryPages: ['core/machine/large-transactions.test.ts', 'is published with the last one'],
  valueBytes: ['core/engine/restrictions.test.ts', 'are refused as parameters, too'],
  likePatternBytes: [
    'core/engine/restrictions.test.ts',
    'a pattern of the maximum length does not overflow',
  ],
  unsealedPages: [WRITES, 'start nothing while too much is unsealed, or the gate is closed'],
  sealBytes: [
    'core/machine/writer/sealer.test.ts',
    'enough bytes are sealed at once, but never beyond the window',
  ],
  sealWindow: [
    'core/machine/writer/sealer.test.ts',
    'enough bytes are sealed at once, but never beyond the window',
  ],
  gateBytes: [
    'core/node/requests/answer-gate.test.ts',
    'the gate reports when it is full, and when half of it is free again (N8)',
  ],
  bufferedResultBytes: [WRITES, 'refuse a result that is too large to be kept'],
  rowsBatchBytes: [READER, 'produces no more batches than its consumer takes'],
  rowsBatchesAhead: [READER, 'produces no more batches than its consumer takes'],
  engineBytes: [WRITES, 'replace an instance of SQLite that has grown too large'],
  connections: [
    SERVER,
    'at the total limit, a further connection gets no database until another one closes',
  ],
  connectionsPerAddress: [
    SERVER,
    'one address that floods a node takes nothing away from another one',
  ],
  statementsPerConnection: ['core/server/plain/session.test.ts', 'prepared statements are limited'],
  streamsPerConnection: [
    'core/server/extension/session.test.ts',
    'the number of streams is limited, and open ones continue',
  ],
  requestsInFlightPerConnection: [
    'client/links/crowd.test.ts',
    'many transactions that wait for the write lock leave request slots for the one that holds it',
  ],
  writeQueue: [WRITES, 'refuse writes beyond the queue without keeping anything of them'],
  writeQueueMs: [
    'core/machine/writer/scheduler.test.ts',
    'a request that waits for the same database times out on schedule, and has no effect',
  ],
  transactionIdleMs: [
    'core/machine/reader/stalled-queries.test.ts',
    '128 queries that nobody reads keep nobody out for longer than the idle limit',
  ],
  transactionTotalMs: [
    'core/machine/writer/scheduler.test.ts',
    'an endless write without a deadline is stopped, and has no effect',
  ],
  electionTimeoutMinMs: [
    'app/check-options.test.ts',
    'an election timeout that is too short for leases is refused',
  ],
  leaseMs: ['core/raft/lease.long.test.ts', 'has ended before another node can be elected'],
  handshakeMs: [SERVER, 'many unfinished connections delay nobody else'],
  messageMs: [SERVER, 'for a message that arrives very slowly'],
  logTailBytes: [TAKER, SNAPSHOT],
  logMemoryBytes: ['core/raft/raft.test.ts', 'the tail drops what the snapshot covers'],
  snapshotLogBytes: [TAKER, SNAPSHOT],
  snapshotLogEntries: [TAKER, SNAPSHOT],
  schemaStallMs: [
    'core/machine/migration/code-limit.test.ts',
    'a migration in code blocks writers no longer than the default limit, or its own',
  ],
  rehearsalBytes: [
    'core/machine/migration/dry-run.test.ts',
    'ends when it has written as much as it may, and others read and write on',
  ],
  schemaLeaseMs: ['core/machine/migration/scenarios.test.ts', 'lease expiry of a paused client'],
  schemaClients: [
    'core/machine/migration/participants.test.ts',
    'above the limit the silent ones are forgotten, longest first',
  ],
  databaseNameBytes: [WRITES, 'restrict the names of new databases'],
  addressBytes: ['core/raft/configuration-change.test.ts', 'TESTING 6: another member or a longer'],
  members: ['core/raft/configuration-change.test.ts', 'TESTING 6: another member or a longer'],
  databasePages: [
    'core/engine/full-database.test.ts',
    'a database at its page limit cannot grow, but can update and reuse its pages; other databases still grow',
  ],
  smallDatabasePages: [
    'core/engine/full-database.test.ts',
    'a database stops growing at the size that an older member can store, until that limit is lifted',
  ],
};

test.each(Object.entries(TESTS))('%s has a test: %j', (_name, [file, title]) => {
  const read = (path: string): string =>
    readFileSync(new URL(`../../${path}`, import.meta.url), 'utf8');
  expect(read(file)).toContain(`('${title}`);
});
