import { format, INTEGER, struct } from '../../../common/wire/index.ts';
import { RecordFile } from './record-file.ts';

/** Where a recovery has ended the old log, and at which `index` it has begun the new one. */
export interface LastRecovery {
  readonly lastIndex: number;
  readonly lastTerm: number;
  readonly index: number;
}

/** Shows whether the backups have entries that the recovery has given up. */
export const LAST_RECOVERY_FILE: RecordFile<LastRecovery> = new RecordFile<LastRecovery>(
  'quorate-recovered',
  struct({ format: format('recovered', 1), lastIndex: INTEGER, lastTerm: INTEGER, index: INTEGER }),
);
