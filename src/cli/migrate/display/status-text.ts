import { printable } from '../../../common/base/index.ts';
import {
  type CommandTarget,
  describeNamespace,
  type NamespaceDescription,
  type NamespaceStatus,
  type SchemaOverview,
  type Wait,
} from '../../../migrations/index.ts';
import { formatTable } from '../../tables/format-table.ts';
import { headline } from './board.ts';
import { problemLines, timeText } from './wait.ts';

/**
 * Formats the state of one namespace as text: a line per running instance, the pending migrations, and
 * for each waiting migration the instances that block it and the command that would unblock it.
 */
export function statusText(
  status: NamespaceStatus,
  waits: readonly Wait[],
  target: CommandTarget,
  failures: SchemaOverview['failures'] = [],
): string {
  const description = describeNamespace(status, { waits, failures }, target);
  const { phase, controls, progress, problems, applied } = description;
  const parts = [
    phase === 'idle' ? headline(description) : `${headline(description)} (${phase})`,
    ...controls.map((line) => printable(`  ${line}`)),
    '',
    instanceTable(description),
    ...progress.map(printable),
    ...problems.flatMap(problemLines),
  ];
  const rows = applied.map(({ name, kind, by, release, finishedMs, pages }) => [
    name,
    kind,
    by,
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

function instanceTable({ instances, hiddenInstances }: NamespaceDescription): string {
  if (instances.length === 0) return 'no instance of the application is registered';
  const columns = ['instance', 'release', 'last contact', 'state', 'process'];
  const rows = instances.map(({ name, release, lastContact, state, process }) => [
    name,
    release,
    lastContact,
    state,
    process,
  ]);
  const table = formatTable(columns, rows, { mode: 'table' });
  return hiddenInstances === undefined ? table : `${table}\n${hiddenInstances}`;
}
