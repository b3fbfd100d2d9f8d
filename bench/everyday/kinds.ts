import { BLOBS_OUT, DUMP, FEED, NARROW_ROWS, WIDE_ROWS } from './exports.ts';
import { FROM_POSTGRES } from './from-postgres.ts';
import { BATCH, BLOBS_IN, CSV_FILE, INSERT_LOOP, READ_THEN_WRITE } from './imports.ts';
import type { Kind } from './kind.ts';
import { LOCK_WAITERS } from './locks.ts';
import { NEW_TENANT, REPLAYED_TENANT, TEST_DATABASE, TEST_FILE } from './new-databases.ts';
import { SUBSTRINGS_BY_INTEGER, SUBSTRINGS_BY_STRING } from './substrings.ts';

export const KINDS: Readonly<Record<string, Kind>> = {
  'new/test': TEST_DATABASE,
  'new/test-file': TEST_FILE,
  'new/tenant': NEW_TENANT,
  'new/tenant-replayed': REPLAYED_TENANT,
  'in/loop': INSERT_LOOP,
  'in/read-then-write': READ_THEN_WRITE,
  'in/batch': BATCH,
  'in/csv': CSV_FILE,
  'in/blobs': BLOBS_IN,
  'in/postgres': FROM_POSTGRES,
  'out/rows': NARROW_ROWS,
  'out/wide': WIDE_ROWS,
  'out/blobs': BLOBS_OUT,
  'out/feed': FEED,
  'out/dump': DUMP,
  'lock/waiters': LOCK_WAITERS,
  'search/integer-key': SUBSTRINGS_BY_INTEGER,
  'search/string-key': SUBSTRINGS_BY_STRING,
};
