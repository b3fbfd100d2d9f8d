import { quoteIdentifier, quoteText } from '../../../common/sql/index.ts';
import type { Column } from './catalog.ts';

/** Says how PostgreSQL compared a column's strings, unless it did so as SQLite does. */
export function comparisonOf({ name, type, collation }: Column): string | undefined {
  if (type.name === 'citext') return 'PostgreSQL compared it without regard to case';
  if (collation !== null) return `PostgreSQL compared it by the collation ${collation}`;
  const { labels = [] } = type;
  const isAlphabetical = labels
    .slice(1)
    .every((label, i) => Buffer.compare(Buffer.from(labels[i]), Buffer.from(label)) < 0);
  if (isAlphabetical) return undefined;
  const places = labels.map((label, i) => `WHEN ${quoteText(label)} THEN ${i + 1}`);
  return `the enum now sorts by the alphabet. To keep its order, sort and compare by CASE ${quoteIdentifier(name)} ${places.join(' ')} END`;
}
