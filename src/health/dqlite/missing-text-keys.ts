import type { StatusReport } from '../../client/index.ts';
import { firstFew, printable } from '../../common/base/index.ts';
import type { MemberReply } from '../status-reply.ts';

/*
 * Serves C dqlite: a node that joins may lack the text keys that a schema already uses. Its data is intact, but as the
 * leader it fails the statements that need them.
 */

const NAMED_MAX = 5;

/** Returns the problem of a member that runs C dqlite, if a table uses the text keys. `states` are those of the members. */
export function missingTextKeysProblem(
  answer: MemberReply,
  leader: StatusReport | undefined,
  states: readonly StatusReport[],
): string | undefined {
  if (answer.kind !== 'c') return undefined;
  // A spare gets no log, so it may still have an index that was dropped.
  const current = states.filter(({ memberRole }) => memberRole !== 'spare');
  const tables = leader?.textKeyTables ?? current.flatMap((each) => each.textKeyTables ?? []);
  const names = new Set(
    tables.map(({ database, table }) => `${printable(table)} in ${printable(database)}`),
  );
  if (names.size === 0) return undefined;
  return (
    'runs C dqlite, which lacks quorate_casefold(), quorate_search_key() and quorate_search_words(). ' +
    `While it is the leader, statements fail on the tables and views that use them: ${firstFew([...names], NAMED_MAX)}. ` +
    'Upgrade or replace this member'
  );
}
