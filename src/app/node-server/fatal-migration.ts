import { createClient, schemaAccess } from '../../client/index.ts';
import { messageOf } from '../../common/base/index.ts';
import type { FatalMigration } from '../../core/machine/index.ts';
import type { MemberContext } from '../start/join.ts';

/** The report has to wait for an election, and the node's end waits for the report. */
const NEW_LEADER_MS = 10_000;

/** Tells the next leader that a migration has stopped this node, so that no instance runs it there (M40). */
export async function reportFatalMigration(
  { network, random, clock, log }: Omit<MemberContext, 'disk' | 'node'>,
  { database, json }: FatalMigration,
  servers: readonly string[],
): Promise<void> {
  const client = createClient({ network, random, clock, servers });
  try {
    await schemaAccess(client.database(database)).schemaRequest(json, { timeoutMs: NEW_LEADER_MS });
  } catch (error) {
    const message =
      'could not tell the next leader that a migration has stopped this node. Stop the instances that have this ' +
      'migration, or it may stop another node';
    log('error', message, { database, reason: messageOf(error) });
  } finally {
    await client.close({ graceMs: 0 });
  }
}
