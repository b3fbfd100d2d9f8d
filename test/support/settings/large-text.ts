/**
 * An SQL expression for a text of 13,893 bytes in which no part repeats. SQLite keeps it in overflow pages, and reads
 * those straight into the value's buffer. The odd length makes that happen at an unaligned address.
 */
export const LARGE_TEXT = `(with recursive n (i) as (select 1 union all select i + 1 from n where i < 3000)
  select group_concat(i) || '.' from n)`;
