import {
  ByteReader,
  ByteWriter,
  DecodeError,
  failure,
  type LockReason,
  type RequestFailure,
} from '../base/index.ts';
import {
  ExtensionRowsWriter,
  expectEnd,
  type Field,
  listOf,
  lockReasonAt,
  lockReasonNumber,
  POSITION,
  RESULT,
  readBytes,
  readName,
  readString,
  type StatementResult,
  writeBytes,
  writeString,
} from '../wire/index.ts';
import { BATCHES } from './step.ts';

/** What one run of a step has produced. */
export interface StepResult {
  /** An error that depends only on the statement and the data. The transaction goes on after it. */
  readonly failure: RequestFailure | undefined;
  /** Its `lastInsertRowid` is NO_ROWID unless the statement has inserted a row. */
  readonly result: StatementResult;
  readonly rows: readonly Uint8Array[];
  readonly random: Uint8Array;
  readonly writes: boolean;
  /** The table in which the statement has inserted a row with a row id; '' = none, or not known. */
  readonly table: string;
  /** True if no column of that table shows the row id. */
  readonly isRowidHidden: boolean;
}

export type DraftAnswer =
  | {
      readonly kind: 'ran';
      /** For each step that has run before: its row id in this run. */
      readonly rowids: readonly bigint[];
      /** For the new steps, up to the first one that has failed. */
      readonly results: readonly StepResult[];
    }
  /** The draft's pages were dropped. The new steps have had no effect, and must be sent again with all earlier ones. */
  | { readonly kind: 'gone' }
  /** The same, but the new steps can run only under the write lock. */
  | { readonly kind: 'needs-lock'; readonly reason: LockReason };

export const GONE: DraftAnswer = { kind: 'gone' };
/** The answer of a node that cannot keep one more draft. A client accepts only the reasons that it knows. */
export const NO_PLACE: DraftAnswer = { kind: 'needs-lock', reason: 'size' };

const FAILURE: Field<RequestFailure> = {
  write: (writer, { code, message, rawCode, extendedCode = '', offset, outcome }) => {
    writer.safe(rawCode).safe(outcome === 'unknown' ? 1 : 0);
    POSITION.write(writer, offset);
    for (const text of [extendedCode, code, message]) writeString(writer, text);
  },
  read: (reader) => {
    const rawCode = reader.safe();
    const outcome = reader.safe() === 0 ? undefined : 'unknown';
    const offset = POSITION.read(reader);
    const extendedCode = readString(reader) || undefined;
    return failure(readString(reader), readString(reader), {
      rawCode,
      outcome,
      offset,
      extendedCode,
    });
  },
};

const FLAG = { failed: 1, writes: 2, hiddenRowid: 4 } as const;

const RESULTS = listOf<StepResult>({
  write: (writer, { failure: failed, result, rows, random, writes, table, isRowidHidden }) => {
    writer.safe(
      (failed ? FLAG.failed : 0) |
        (writes ? FLAG.writes : 0) |
        (isRowidHidden ? FLAG.hiddenRowid : 0),
    );
    if (failed !== undefined) FAILURE.write(writer, failed);
    RESULT.write(writer, result);
    BATCHES.write(writer, rows);
    writeBytes(writer, random);
    writeString(writer, table);
  },
  read: (reader) => {
    const flags = reader.safe();
    return {
      failure: flags & FLAG.failed ? FAILURE.read(reader) : undefined,
      result: RESULT.read(reader),
      rows: BATCHES.read(reader),
      random: readBytes(reader),
      table: readName(reader),
      writes: (flags & FLAG.writes) !== 0,
      isRowidHidden: (flags & FLAG.hiddenRowid) !== 0,
    };
  },
});

const ROWIDS = listOf<bigint>({
  write: (writer, rowid) => writer.i64(rowid),
  read: (reader) => reader.i64(),
});

const KINDS: readonly DraftAnswer['kind'][] = ['ran', 'gone', 'needs-lock'];

/** Returns the batch of rows that answers a `DraftWork`: one row with one blob. */
export function draftAnswerRows(answer: DraftAnswer): Uint8Array {
  const writer = ByteWriter.pooled().safe(KINDS.indexOf(answer.kind));
  if (answer.kind === 'needs-lock') writer.safe(lockReasonNumber(answer.reason));
  if (answer.kind === 'ran') {
    ROWIDS.write(writer, answer.rowids);
    RESULTS.write(writer, answer.results);
  }
  const blob = writer.finish();
  const rows = new ExtensionRowsWriter();
  rows.beginFirst(['']);
  rows.beginRow();
  rows.blob(blob);
  return rows.end(false);
}

/** Decodes the blob of `draftAnswerRows`, with which the result shares its memory. Throws DecodeError. */
export function decodeDraftAnswer(blob: Uint8Array): DraftAnswer {
  const reader = new ByteReader(blob);
  const answer = readAnswer(reader);
  expectEnd(reader);
  return answer;
}

function readAnswer(reader: ByteReader): DraftAnswer {
  const kind = KINDS.at(reader.safe());
  if (kind === 'ran') return { kind, rowids: ROWIDS.read(reader), results: RESULTS.read(reader) };
  if (kind === 'gone') return GONE;
  const reason = lockReasonAt(reader.safe());
  if (kind === undefined || reason === undefined)
    throw new DecodeError('the answer of a draft has an unknown kind or reason');
  return { kind, reason };
}
