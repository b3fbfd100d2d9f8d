import { printable } from '../../../common/base/index.ts';
import {
  type CommandTarget,
  isSilent,
  type NamespaceStatus,
  type ParticipantStatus,
  participantName,
  type SchemaOverview,
  type Wait,
} from '../../../migrations/index.ts';
import { formatTable } from '../../tables/format-table.ts';
import { boardOf } from './board.ts';
import { lastContactText, timeText } from './wait.ts';

/** Scheduled jobs that exit without closing could otherwise fill the screen. */
const SILENT_CLIENTS_SHOWN = 5;

/**
 * Formats the state of one namespace as text: a line per running instance, the pending migrations, and
 * for each waiting migration the copies that block it and the command that would unblock it.
 */
export function statusText(
  status: NamespaceStatus,
  waits: readonly Wait[],
  target: CommandTarget,
  failures: SchemaOverview['failures'] = [],
): string {
  const { namespace, phase, participants, applied, controls } = status;
  const own = waits.filter((wait) => wait.namespace === namespace);
  const board = boardOf({ statuses: [status], waits: own }, target);
  const [headline = '', ...lines] = board.lines;
  const instances = participants.toSorted((a, b) =>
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
    instances.length === 0
      ? 'no instance of the application is registered'
      : instanceTable(instances),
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

function instanceTable(instances: readonly ParticipantStatus[]): string {
  const isLost = (each: ParticipantStatus): boolean =>
    each.kind === 'client' && each.state === 'active' && isSilent(each);
  const newestFirst = instances.filter(isLost).sort((a, b) => b.sinceMs - a.sinceMs);
  const hidden = new Set(newestFirst.slice(SILENT_CLIENTS_SHOWN));
  const rows = instances
    .filter((each) => !hidden.has(each))
    .map((each) => [participantName(each), each.release, lastContactText(each), stateText(each)]);
  const table = formatTable(['instance', 'release', 'last contact', 'state'], rows, {
    mode: 'table',
  });
  if (hidden.size === 0) return table;
  return `${table}\nand ${hidden.size} more that are not responding, and may have exited without closing; --json lists them`;
}

/** Describes what an instance is doing or waiting for, as far as that is known. */
function stateText(participant: ParticipantStatus): string {
  const { state, waitsFor } = participant;
  if (state !== 'active') return state;
  if (isSilent(participant)) return 'not responding';
  return waitsFor === undefined ? 'can serve' : `waiting for ${waitsFor}`;
}
