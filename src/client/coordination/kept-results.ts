import { classify } from '../../common/sql/index.ts';
import type { StatementText } from '../links/link.ts';

/** Characters of JSON that the rows of any write may take, and those that each changed row adds, as for its id. */
const LENGTH_MIN = 16 * 1024;
const LENGTH_PER_CHANGED_ROW = 64;
/** A write may return all that it has sent, with its defaults and ids. */
const LENGTH_PER_SENT_CHARACTER = 2;

/**
 * Whether the rows of a write are stored with its idempotency key. They are unless they are out of proportion to what the
 * write changes, as when it raises a counter and returns a whole document. `sentLength` is that of its JSON.
 */
export function keepsRows(
  texts: readonly StatementText[],
  sentLength: number,
  results: readonly { readonly rows: readonly unknown[]; readonly rowsAffected: number }[],
): boolean {
  let allowed = LENGTH_MIN + LENGTH_PER_SENT_CHARACTER * sentLength;
  let length = 0;
  for (const [i, { rows, rowsAffected }] of results.entries()) {
    if (rows.length > 0) length += JSON.stringify(rows).length;
    // The result may be all that is left of deleted rows, as when a worker takes them from a queue.
    if (length > 0 && rowsAffected > 0 && classify(texts[i].sql).kind === 'delete') return true;
    allowed += LENGTH_PER_CHANGED_ROW * rowsAffected;
  }
  return length <= allowed;
}
