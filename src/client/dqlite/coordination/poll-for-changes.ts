import { logIndex } from '../../../common/base/index.ts';
import type { DatabaseChanges } from '../../../common/cluster/index.ts';
import type { Call } from '../../call.ts';
import type { Endpoint, RunRequest } from '../../links/link.ts';
import { INTEGER_READERS } from '../../rows/results.ts';
import { withoutParameters } from '../../rows/values.ts';

/* Serves C dqlite: its nodes cannot tell which databases have changed. */

/** Stands in for the request Watch. A query shows that the node answers, and then any database may have changed. */
export async function pollForChanges(
  node: Endpoint,
  after: number,
  database: string,
  call: Call,
): Promise<DatabaseChanges> {
  const request: RunRequest = {
    kind: 'statement',
    statements: [withoutParameters('select 1')],
    write: false,
    consistency: 'local',
    minimumIndex: logIndex(0),
    maxStalenessMs: undefined,
    maxStalenessEntries: undefined,
    declaration: '',
    inTransaction: false,
    database,
    readFrom: undefined,
    integers: INTEGER_READERS.auto,
    form: 'indexed',
  };
  const { index } = await node.run(request, call);
  return { index: Math.max(index, after), isKnown: false, databases: [] };
}
