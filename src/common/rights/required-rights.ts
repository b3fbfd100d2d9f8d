import type { SchemaRequest } from '../migration-rules/index.ts';
import type { DecodedRequest, ReceivedRequest, ReceivedRun } from '../wire/index.ts';
import type { Right } from './rights.ts';

type Table<Type extends string> = Readonly<Record<Type, Right>>;

/**
 * The right that each type of request needs, on the node's port and on the HTTP port. The keys are the types of the
 * decoders, and an HTTP endpoint has to name its entry. So a new type of request does not compile until it is here.
 */
export const REQUIRED_RIGHTS = {
  /** dqlite's own protocol, which has no tokens. `connect` begins a Raft connection. */
  dqlite: {
    leader: 'administer',
    client: 'administer',
    heartbeat: 'administer',
    open: 'administer',
    prepare: 'administer',
    exec: 'administer',
    query: 'administer',
    finalize: 'administer',
    'exec-sql': 'administer',
    'query-sql': 'administer',
    interrupt: 'administer',
    connect: 'administer',
    add: 'administer',
    assign: 'administer',
    remove: 'administer',
    dump: 'administer',
    cluster: 'administer',
    transfer: 'administer',
    describe: 'administer',
    weight: 'administer',
    unknown: 'administer',
  } satisfies Table<DecodedRequest['type']>,

  /** Quorate's extension of that protocol, except for Run. */
  extension: {
    hello: 'token',
    client: 'token',
    credit: 'token',
    cancel: 'token',
    'close-stream': 'token',
    'read-index': 'token',
    status: 'token',
    activity: 'token',
    watch: 'token',
    relay: 'token',
    'open-stream': 'read',
    describe: 'read',
    delayed: 'write',
    job: 'write',
    digest: 'administer',
    terminate: 'administer',
    scrub: 'administer',
    who: 'administer',
    confirm: 'administer',
    leadership: 'administer',
    follow: 'administer',
    relayed: 'administer',
    recall: 'administer',
    member: 'administer',
    progress: 'administer',
  } satisfies Table<Exclude<ReceivedRequest['type'], 'run'>>,

  /** The kinds of Run. `borrow` is a BEGIN whose client wants to send pages, as `changes`. */
  run: {
    statement: 'read',
    script: 'read',
    batch: 'read',
    describe: 'read',
    /** Each operation has an entry of its own below. */
    schema: 'read',
    'dry-run': 'read',
    draft: 'write',
    replay: 'write',
    ticket: 'write',
    borrow: 'administer',
    changes: 'administer',
    restore: 'administer',
  } satisfies Table<ReceivedRun['work']['action'] | 'borrow'>,

  /** The operations of a Run of the kind `schema`. Migrations wait for an instance that has announced itself. */
  schema: {
    presence: 'read',
    statements: 'read',
    /** With `pretend`, it stores nothing and needs only 'read'. */
    register: 'write',
    sent: 'write',
    knows: 'write',
    heartbeat: 'write',
    disconnected: 'write',
    leave: 'write',
    migrate: 'write',
    change: 'write',
    batch: 'write',
    begin: 'write',
    end: 'write',
    abandon: 'write',
    failed: 'write',
    tried: 'write',
    repeat: 'write',
    undo: 'write',
    control: 'write',
    baseline: 'write',
    task: 'write',
    sweep: 'administer',
  } satisfies Table<SchemaRequest['op']>,

  http: {
    health: 'public',
    /** Clients of libSQL probe for a version of the protocol without a token. */
    version: 'public',
    page: 'public',
    metrics: 'monitor',
    sql: 'read',
    'table-changes': 'read',
    'row-changes': 'write',
    'list-locks': 'read',
    'change-lock': 'write',
    /** This is how a browser gets a token, in exchange for a one-time ticket. */
    'dashboard/enter': 'public',
    'dashboard/ticket': 'monitor',
    'dashboard/cluster': 'monitor',
    'dashboard/activity': 'monitor',
    'dashboard/past': 'monitor',
    'dashboard/in-progress': 'read-all',
    'dashboard/tables': 'read-local',
    'dashboard/sizes': 'read-local',
    'dashboard/migrations': 'read-all',
    'dashboard/local-migrations': 'read-local',
    'dashboard/sql': 'read-all',
    'dashboard/local-sql': 'read-local',
    /** The answers of these two have no rows, and only the page that has started a run knows its id. */
    'dashboard/await-sql': 'monitor',
    'dashboard/stop-sql': 'monitor',
    'dashboard/cancel': 'write-all',
    'dashboard/assign': 'write-all',
    'dashboard/transfer': 'write-all',
  },
} as const satisfies Readonly<Record<string, Table<string>>>;

export type HttpRequestType = keyof typeof REQUIRED_RIGHTS.http;
