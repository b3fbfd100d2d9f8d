import { packValue } from '../../coordination/packed-value.ts';
import type { StatementText } from '../../links/link.ts';

/* Serves stored data: the idempotency keys that 0.1.0 build 3 has recorded. */

/** Serialises a statement for hashing as 0.1.0 build 3 did, so that its stored hashes still match. */
export function packInFirstForm({ sql, parameters: { kind, values } }: StatementText): unknown {
  if (kind === 'positional') return [sql, values.map(packValue)];
  return [sql, values.map(([name, value]) => [name, packValue(value)])];
}
