import { logIndex, term, utf8 } from '../../src/common/base/index.ts';
import type { AppendEntries, RaftMessage } from '../../src/common/cluster/index.ts';
import {
  decodeClientRequest,
  encodeClientRequest,
  encodeFrames,
  encodeRaftMessage,
  MESSAGE_HEADER_BYTES,
  RaftDecoder,
  REQUEST,
  RowSetWriter,
} from '../../src/common/wire/index.ts';
import { BODY, FILL, TABLES } from '../load/works.ts';
import type { MicroBenchmark } from './benchmark.ts';
import { databaseWith } from './database.ts';

const PAGES = Int32Array.from({ length: 10 }, (_, i) => i + 1);

/** Encodes the command of a transaction as a leader does, which copies each page out of the store once. */
function framesEncoder(): () => Uint8Array {
  const { store } = databaseWith([...TABLES, FILL]);
  return () =>
    encodeFrames('bench', PAGES, (page, target) => {
      store.copyPage(store.published, page, target, 0);
    });
}

function appendEntries(): AppendEntries {
  return {
    type: 'append-entries',
    term: term(1),
    previousIndex: logIndex(1),
    previousTerm: term(1),
    commit: logIndex(1),
    entries: [{ term: term(1), type: 'command', data: framesEncoder()() }],
  };
}

/** Messages of a transaction to the members, and of a statement between a client and a node. */
export const MESSAGES: readonly MicroBenchmark[] = [
  { name: 'FRAMES command, encode 10 pages', prepare: framesEncoder },
  {
    name: 'AppendEntries, encode with 10 pages',
    prepare: () => {
      const message = appendEntries();
      return () => encodeRaftMessage(message);
    },
  },
  {
    name: 'AppendEntries, decode with 10 pages',
    prepare: () => {
      const [head, ...payload] = encodeRaftMessage(appendEntries());
      const bytes = Buffer.concat([head, ...payload]);
      let received: RaftMessage | undefined;
      const decoder = new RaftDecoder({
        message: (message) => {
          received = message;
        },
        payload: () => undefined,
      });
      return () => {
        decoder.write(bytes);
        return received;
      };
    },
  },
  {
    name: 'dqlite request, decode EXEC',
    prepare: () => {
      const parameters = [7, BODY];
      const request = { type: 'exec', schema: 0, db: 0, statement: 1, parameters } as const;
      const body = encodeClientRequest(request).subarray(MESSAGE_HEADER_BYTES);
      return () => decodeClientRequest(REQUEST.exec, 0, body);
    },
  },
  {
    name: 'dqlite response, encode 1 row',
    prepare: () => {
      const columns = ['owner', 'body'];
      const types = ['INTEGER', 'TEXT'];
      const body = utf8(BODY);
      return () => {
        const writer = new RowSetWriter();
        writer.beginFirst(columns, types);
        writer.beginRow();
        writer.integer(7n);
        writer.text(body);
        return writer.end(false);
      };
    },
  },
];
