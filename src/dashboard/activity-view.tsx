import { CallStatus } from './call-status.tsx';
import { abridged, durationText, numberText, timeText } from './format.ts';
import { InProgress } from './in-progress.tsx';
import type { ActivityReport } from './public.ts';
import { type Column, Table } from './table.tsx';
import { unkeyedList } from './unkeyed-list.ts';
import { useCall } from './use-call.ts';
import { sqlLink, type ViewProps } from './view.ts';

const PAUSE_MS = 3_000;

/** How much is listed of a long statement. Those of an ORM differ at the end, after the same list of columns. */
const SQL_HEAD = 50;
const SQL_TAIL = 150;

const SLOW_COLUMNS: readonly Column<ActivityReport['slowStatements'][number]>[] = [
  [
    'Statement',
    ({ database, sql }) => (
      <a class="sql wraps" title="Show the query plan" {...sqlLink({ database, sql, plan: 'yes' })}>
        {abridged(sql, SQL_HEAD, SQL_TAIL)}
      </a>
    ),
  ],
  ['Database', ({ database }) => database, 'wide-only'],
  ['Count', ({ count }) => numberText(count), 'number'],
  ['Mean', ({ count, totalMs }) => durationText(totalMs / count), 'number wide-only'],
  ['Longest', ({ maxMs }) => durationText(maxMs), 'number wide-only'],
  ['Total', ({ totalMs }) => durationText(totalMs), 'number'],
  ['Lock wait', ({ waitedMs }) => durationText(waitedMs), 'number wide-only'],
  ['Last run', ({ lastAt }) => timeText(lastAt), 'number wide-only'],
];

export function ActivityView({ cluster: { address, canWrite } }: ViewProps) {
  const state = useCall<ActivityReport>('activity', {}, { pauseMs: PAUSE_MS });
  return (
    <>
      <InProgress canWrite={canWrite} pauseMs={PAUSE_MS} />
      <CallStatus subject="the statements and events" state={state} />
      {state.value !== undefined && <NodeActivity address={address} report={state.value} />}
    </>
  );
}

interface NodeActivityProps {
  readonly address: string;
  readonly report: ActivityReport;
}

function NodeActivity({ address, report: { slowStatements: slow, events } }: NodeActivityProps) {
  return (
    <>
      <section class="panel scrolls">
        <h2>Statements by total time on {address}</h2>
        {slow.length === 0 ? (
          <p class="quiet empty">No statement has run here yet.</p>
        ) : (
          <Table columns={SLOW_COLUMNS} rows={slow} keyOf={(row) => `${row.database} ${row.sql}`} />
        )}
      </section>
      <section class="panel scrolls">
        <h2>Recent events on {address}</h2>
        <Events events={events} />
      </section>
    </>
  );
}

function Events({ events }: Pick<ActivityReport, 'events'>) {
  return (
    <ol class="events">
      {unkeyedList(events.toReversed(), ({ level, message, time, fields }) => (
        <li class={level}>
          <time dateTime={new Date(time).toISOString()}>{timeText(time)}</time>
          <span>
            {message}
            {Object.entries(fields).map(([name, value]) => (
              <small key={name}>
                {' '}
                {name} <code>{String(value)}</code>
              </small>
            ))}
          </span>
        </li>
      ))}
    </ol>
  );
}
