import { QuorateError } from '../../common/base/index.ts';
import { decryptResults, ExtensionRowsReader } from '../../common/wire/index.ts';
import { withOutcome } from '../call-errors.ts';
import type { CallOptions, ResultSet, Row } from '../types/index.ts';
import { INTEGER_READERS, rowFactory, StatementResultSet } from './results.ts';

/**
 * Returns the results of a committed batch, which it has stored with `quorate_batch_results(key)`. `end` is the answer
 * that has brought them. Throws INTEGER_RANGE, as the batch's own answer would have.
 */
export function storedResults(
  stored: Uint8Array,
  key: Uint8Array,
  { integers = 'auto', rows: form = 'indexed' }: Pick<CallOptions, 'integers' | 'rows'>,
  end: Pick<ResultSet, 'index' | 'executedBy'>,
): ResultSet[] {
  const { results, rows: batches } = decryptResults(key, stored);
  let next = 0;
  try {
    return results.map((result) => {
      const reader = new ExtensionRowsReader(INTEGER_READERS[integers]);
      const makeRow = rowFactory(result.columns, form);
      const rows: Row[] = [];
      while (!reader.ended && next < batches.length) {
        for (const values of reader.batch(batches[next++])) rows.push(makeRow(values));
      }
      return new StatementResultSet(result, rows, form, end);
    });
  } catch (error) {
    throw error instanceof QuorateError ? withOutcome(error, 'committed') : error;
  }
}
