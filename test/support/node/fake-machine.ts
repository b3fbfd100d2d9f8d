import {
  assert,
  fromUtf8,
  type LogIndex,
  logIndex,
  PAGE_SIZE_BYTES,
  type Port,
  pad8,
  utf8,
} from '../../../src/common/base/index.ts';
import type { ChangedPages } from '../../../src/common/cluster/index.ts';
import type {
  FromMachine,
  FromReader,
  Observed,
  RequestEnd,
  SessionState,
  SqlAnswer,
  Submit,
  ToMachine,
  ToReader,
} from '../../../src/core/machine/index.ts';

type Change = readonly [key: string, value: string];

const SNAPSHOT_HEAD_BYTES = 40;
const IDLE: SessionState = { transaction: 'none', aborted: false, ownConnection: false };

/** What machine and readers share: one table of texts, as of the last published change. */
export class FakeStore {
  published = new Map<string, string>();
  index: LogIndex = logIndex(0);
  /** Size that is reported. */
  pages = 1;
}

/** The format and type of a command that a start accepts, padded. */
const COMMAND_HEAD = Uint8Array.of(1, 2, 0, 0, 0, 0, 0, 0);

/** Commands are lists of changes behind such a head, padded as log entries must be. */
export function encodeChanges(changes: readonly Change[]): Uint8Array {
  const text = utf8(JSON.stringify(changes));
  const bytes = new Uint8Array(COMMAND_HEAD.length + pad8(text.length)).fill(0x20);
  bytes.set(COMMAND_HEAD);
  bytes.set(text, COMMAND_HEAD.length);
  return bytes;
}

function decodeChanges(bytes: Uint8Array): Change[] {
  return JSON.parse(fromUtf8(bytes.subarray(COMMAND_HEAD.length)));
}

/** One database whose pages hold the table as text. */
function pagesOf(table: ReadonlyMap<string, string>): ChangedPages {
  const text = utf8(JSON.stringify([...table]));
  const pages = Math.ceil(text.length / PAGE_SIZE_BYTES);
  const images = new Uint8Array(pages * PAGE_SIZE_BYTES).fill(0x20);
  images.set(text);
  const numbers = Array.from({ length: pages }, (_, i) => i + 1);
  return { database: 'main', pages, isNew: true, numbers, images };
}

/** Snapshot content (fsm.md §5) has the pages behind its header and that of the database. */
function decodeSnapshot(chunks: readonly Uint8Array[]): Map<string, string> {
  const text = chunks.map((chunk) => fromUtf8(chunk)).join('');
  return new Map(JSON.parse(text.slice(SNAPSHOT_HEAD_BYTES)));
}

/**
 * Stands in for the SQL thread: statements are `SET key value`, `NOOP` (a write that changes nothing) and
 * `SELECT key`. Each SET is a seal of its own. Keeps the rules of the contract and asserts them.
 */
export class FakeMachine {
  readonly store: FakeStore;
  readonly #port: Port<FromMachine, ToMachine>;
  readonly #live = new Map<number, readonly Change[]>();
  /** While true, SETs wait as if behind a long statement. */
  hold = false;
  #held: Submit[] = [];
  #epoch: number | undefined;
  #sequence = 0;
  #draining = false;
  #head = new Map<string, string>();
  /** For each cut, the pages that were not read yet. */
  #cuts = new Map<number, readonly ChangedPages[]>();
  #restore: { id: number; index: LogIndex; chunks: Uint8Array[] } | undefined;
  executed = 0;
  /** What the members are, as the node has told last. */
  makes: readonly string[] = [];

  constructor(port: Port<FromMachine, ToMachine>, store: FakeStore) {
    this.#port = port;
    this.store = store;
    port.onMessage((message) => this.#handle(message));
  }

  /** A database whose text is UTF-16 arrived. */
  tellUnreadable(database: string): void {
    this.#port.post({ kind: 'databases', changes: new Map([[database, true]]) });
    this.#port.post({ kind: 'unreadable', database });
  }

  get epoch(): number | undefined {
    return this.#epoch;
  }

  release(): void {
    this.hold = false;
    for (const submit of this.#held.splice(0)) this.#submit(submit);
  }

  #handle(message: ToMachine): void {
    switch (message.kind) {
      case 'submit':
        this.#submit(message);
        break;
      case 'lead':
        assert(this.#epoch === undefined);
        this.#epoch = message.epoch;
        this.#sequence = 0;
        this.#head = new Map(this.store.published);
        break;
      case 'unlead':
        assert(this.#epoch === message.epoch);
        this.#epoch = undefined;
        this.#live.clear();
        for (const submit of this.#held.splice(0)) this.#submit(submit);
        break;
      case 'publish': {
        assert(message.epoch === this.#epoch, 'a publish of a dead epoch');
        const changes = this.#live.get(message.sequence);
        assert(changes !== undefined, 'a publish of no live seal');
        this.#live.delete(message.sequence);
        this.#change(changes, message.index);
        break;
      }
      case 'apply':
        assert(this.#epoch === undefined || this.#live.size === 0, 'an apply meets speculation');
        this.#change(decodeChanges(message.command), message.index);
        break;
      case 'advance':
        this.#change([], message.index);
        break;
      case 'members':
        this.makes = message.members.map(({ make }) => make);
        break;
      case 'drain':
        this.#draining = true;
        this.#port.post({ kind: 'drained', id: message.id });
        break;
      case 'resume':
        this.#draining = false;
        for (const submit of this.#held.splice(0)) this.#submit(submit);
        break;
      default:
        this.#handleSnapshot(message);
    }
  }

  #handleSnapshot(message: ToMachine): void {
    switch (message.kind) {
      case 'cut': {
        const pages = pagesOf(this.store.published);
        this.#cuts.set(message.id, [pages]);
        const { index } = this.store;
        const databases = [{ name: 'main', pages: pages.pages }];
        const retainedPlaces = new Int32Array();
        this.#port.post({ kind: 'cut', id: message.id, index, databases, retainedPlaces });
        break;
      }
      case 'read-changes':
      case 'read-cut': {
        const changes = this.#cuts.get(message.id);
        assert(changes !== undefined);
        this.#cuts.set(message.id, []);
        this.#port.post({ kind: 'cut-changes', id: message.id, changes });
        break;
      }
      case 'release-cut':
        this.#cuts.delete(message.id);
        break;
      case 'restore-begin':
        this.#restore = { id: message.id, index: message.index, chunks: [] };
        // The fake cannot read the page file.
        if (message.placed !== undefined) this.#restore = undefined;
        break;
      case 'restore-chunk':
        this.#restore?.chunks.push(message.bytes.slice());
        break;
      case 'statistics': {
        const databases = [{ name: 'main', pages: this.store.pages, transactions: 0, seals: 0 }];
        const rest = { slots: 0, slotsFree: 0, pagesCached: 0, pagesRead: 0, wasmBytes: 0 };
        const statistics = { databases, ...rest, queue: 0 };
        this.#port.post({ kind: 'statistics', id: message.id, statistics });
        break;
      }
      case 'restore-surplus':
        this.#port.post({ kind: 'cut-changes', id: message.id, changes: [] });
        break;
      case 'restore-check': {
        const error = this.#restore === undefined ? 'no chunks came' : undefined;
        this.#port.post({ kind: 'restored', id: message.id, error });
        break;
      }
      case 'restore-end': {
        const restore = this.#restore;
        this.#restore = undefined;
        if (message.commit) {
          assert(restore !== undefined && this.#epoch === undefined);
          this.store.published = decodeSnapshot(restore.chunks);
          this.store.index = restore.index;
        }
        this.#port.post({ kind: 'restored', id: message.id, error: undefined });
        break;
      }
      default:
        break;
    }
  }

  #change(changes: readonly Change[], index: LogIndex): void {
    assert(index > this.store.index, 'applied indexes go back');
    for (const [key, value] of changes) this.store.published.set(key, value);
    this.store.index = index;
    this.#port.post({ kind: 'applied', index, isMemoryFull: false, changed: [] });
  }

  #submit(submit: Submit): void {
    const { work } = submit;
    assert(work.action === 'statement');
    const [verb, key, value] = work.sql.split(' ');
    if (verb === 'SELECT') {
      this.#port.post(
        answer(submit, { kind: 'published', index: this.store.index }, { kind: 'redirect' }),
      );
      return;
    }
    if (this.#epoch === undefined) {
      const failure = {
        code: 'NOT_LEADER',
        message: 'not leader',
        rawCode: 10250,
        retryable: true,
      };
      const observed: Observed = { kind: 'published', index: this.store.index };
      this.#port.post(answer(submit, observed, { kind: 'failed', failure, results: [] }));
      return;
    }
    if (this.hold || this.#draining) {
      this.#held.push(submit);
      return;
    }
    this.executed++;
    const wrote = verb === 'SET';
    if (wrote) this.#head.set(key, value);
    const sequence = wrote ? this.#sequence + 1 : this.#sequence;
    const { database } = submit;
    const epoch = this.#epoch;
    const observed: Observed = { kind: 'speculative', epoch, database, sequence, wrote };
    this.#port.post(answer(submit, observed, { kind: 'done', results: [] }));
    if (!wrote) return;
    this.#sequence = sequence;
    this.#live.set(sequence, [[key, value]]);
    this.#port.post({
      kind: 'seal',
      epoch,
      database,
      sequence,
      transactions: 1,
      command: encodeChanges([[key, value]]),
      isLast: true,
    });
  }
}

/** Stands in for a reader thread: `SELECT key` answers one batch with the value. */
export class FakeReader {
  readonly #port: Port<FromReader, ToReader>;
  readonly #store: FakeStore;
  reads = 0;

  constructor(port: Port<FromReader, ToReader>, store: FakeStore) {
    this.#port = port;
    this.#store = store;
    port.onMessage((message) => {
      if (message.kind === 'submit') this.#submit(message);
    });
  }

  #submit(submit: Submit): void {
    const { work } = submit;
    assert(work.action === 'statement');
    const [verb, key] = work.sql.split(' ');
    const observed: Observed = { kind: 'published', index: this.#store.index };
    if (verb !== 'SELECT') {
      this.#port.post(answer(submit, observed, { kind: 'redirect' }));
      return;
    }
    this.reads++;
    const row = utf8(this.#store.published.get(key) ?? '');
    this.#port.post(answer(submit, observed, { kind: 'done', results: [] }, [row]));
  }
}

function answer(
  submit: Submit,
  observed: Observed,
  end: RequestEnd,
  rows: readonly Uint8Array[] = [],
): SqlAnswer {
  const { session, request } = submit;
  return { kind: 'answer', session, request, observed, rows, end, state: IDLE };
}
