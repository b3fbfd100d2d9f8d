import { printable } from '../../../common/base/index.ts';
import { formatTable } from '../../../common/sql/index.ts';
import {
  isSilent,
  type Look,
  type NamespaceStatus,
  type ParticipantStatus,
  participantName,
  type Wait,
  type Where,
} from '../../../migrations/index.ts';
import { boardOf } from './board.ts';
import { heardText, timeText } from './wait.ts';

/**
 * Formats the state of one namespace as text: a line per running copy of the application, the pending migrations, and
 * for each waiting migration the copies that block it and the command that would unblock it.
 */
export function statusText(
  status: NamespaceStatus,
  waits: readonly Wait[],
  where: Where,
  failures: Look['failures'] = [],
): string {
  const { namespace, phase, participants, applied, controls } = status;
  const own = waits.filter((wait) => wait.namespace === namespace);
  const board = boardOf({ statuses: [status], waits: own }, where);
  const [headline = '', ...lines] = board.lines;
  const copies = participants.toSorted((a, b) =>
    participantName(a) < participantName(b) ? -1 : 1,
  );
  const names = new Map(participants.map((each) => [each.id, participantName(each)]));
  const parts = [
    phase === 'idle' ? headline : `${headline} (${phase})`,
    // Drop duplicate lines: an operator's latest permission to apply a migration is stored twice (`permissionKey`).
    ...new Set(
      Object.entries(controls).map(([key, value]) => printable(`  ${key} ${value}`.trimEnd())),
    ),
    '',
    copies.length === 0 ? 'no instance of the application is registered' : copyTable(copies),
    ...board.progress,
    ...lines,
    ...failures
      .filter((failure) => failure.namespace === namespace)
      .map(({ name, error }) => printable(`${name} FAILED and is not applied: ${error}`)),
  ];
  const rows = applied.map(({ name, kind, by, release, finishedMs, pages }) => [
    name,
    kind,
    names.get(by) ?? by,
    release,
    timeText(finishedMs),
    String(pages),
  ]);
  if (rows.length > 0) {
    const columns = ['applied', 'kind', 'by', 'release', 'at', 'pages'];
    parts.push('', formatTable(columns, rows, { mode: 'table' }));
  }
  return parts.join('\n');
}

function copyTable(copies: readonly ParticipantStatus[]): string {
  const rows = copies.map((each) => [
    participantName(each),
    each.release,
    heardText(each),
    stateText(each),
  ]);
  return formatTable(['instance', 'release', 'last contact', 'state'], rows, { mode: 'table' });
}

/** Describes what a copy of the application is doing or waiting for, as far as that is known. */
function stateText(participant: ParticipantStatus): string {
  const { state, waitsFor } = participant;
  if (state !== 'active') return state;
  if (isSilent(participant)) return 'not responding';
  return waitsFor === undefined ? 'can serve' : `waiting for ${waitsFor}`;
}
