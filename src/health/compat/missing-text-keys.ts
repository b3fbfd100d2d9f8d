import type { StatusReport } from '../../client/index.ts';
import { firstFew, printable } from '../../common/base/index.ts';
import type { MemberReply } from '../status-reply.ts';

/*
 * Serves mixed clusters and C dqlite: a member that has joined or was downgraded may lack the text keys that a schema uses. Its
 * data is intact, but as the leader it fails the statements that need them.
 */

const NAMED_MAX = 5;

/**
 * Returns the problem of a member that lacks the text keys, if a table uses them. Its own answer shows what it runs, because the
 * others may not have noticed an upgrade yet. `states` are those of the members.
 */
export function missingTextKeysProblem(
  answer: MemberReply,
  leader: StatusReport | undefined,
  states: readonly StatusReport[],
): string | undefined {
  const isOlder = answer.kind === 'state' && answer.state.hasSearchWords !== true;
  if (!isOlder && answer.kind !== 'c') return undefined;
  const lacksAll = answer.kind !== 'state' || answer.state.textKeyTables === undefined;
  // A spare gets no log, so it may still have an index that was dropped.
  const current = states.filter(({ memberRole }) => memberRole !== 'spare');
  const knowsOfThem = lacksAll || leader?.hasSearchWords === true;
  const found =
    (knowsOfThem ? leader?.textKeyTables : undefined) ??
    current.flatMap((each) => each.textKeyTables ?? []);
  const tables = found.filter(({ usesSearchWords }) => lacksAll || usesSearchWords);
  const names = new Set(
    tables.map(({ database, table }) => `${printable(table)} in ${printable(database)}`),
  );
  if (names.size === 0) return undefined;
  const others = lacksAll ? 'quorate_casefold(), quorate_search_key() and ' : '';
  return (
    `runs ${isOlder ? 'an older version of Quorate' : 'C dqlite'}, which lacks ${others}quorate_search_words(). ` +
    `While it is the leader, statements fail on the tables and views that use ${lacksAll ? 'them' : 'it'}: ${firstFew([...names], NAMED_MAX)}. ` +
    'Upgrade or replace this member'
  );
}
