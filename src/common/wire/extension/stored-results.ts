import { chacha20 } from '@noble/ciphers/chacha.js';
import { ByteReader, ByteWriter } from '../../base/index.ts';
import { listOf } from '../message-table.ts';
import { RESULT, type StatementResult } from './response.ts';
import { readBytes, writeBytes } from './value.ts';

/* The value of `quorate_batch_results(KEY)` (docs/spec/protocol-extension.md, "Stored results"). */

export interface StoredResults {
  readonly results: readonly StatementResult[];
  /** The row batches of the statements, in order. Statements without columns have none if no rows follow. */
  readonly rows: readonly Uint8Array[];
}

export const RESULTS_KEY_BYTES = 32;
/** `quorate_check_results` refuses more than one page of results and row batches. */
export const STORED_RESULTS_BYTES_MAX = 4096;
/** A key serves only one value, so the nonce can be zero. */
const NONCE = new Uint8Array(12);

const RESULTS = listOf(RESULT);
const ROWS = listOf({ write: writeBytes, read: readBytes });

/** `results` come from a `ResultsWriter`. */
export function encryptResults(
  key: Uint8Array,
  results: Uint8Array,
  rows: readonly Uint8Array[],
): Uint8Array {
  const writer = ByteWriter.pooled().raw(results);
  ROWS.write(writer, rows);
  return chacha20(key, NONCE, writer.finish());
}

/** Throws DecodeError. */
export function decryptResults(key: Uint8Array, stored: Uint8Array): StoredResults {
  const reader = new ByteReader(chacha20(key, NONCE, stored));
  return { results: RESULTS.read(reader), rows: ROWS.read(reader) };
}
