import { useState } from 'preact/hooks';
import type { ActivityEntry, RunningMigration } from '../common/metrics/public.ts';
import { call } from './call.ts';
import { CallStatus } from './call-status.tsx';
import { durationText } from './format.ts';
import type { InProgressReport } from './public.ts';
import { type Column, Table } from './table.tsx';
import { useCall } from './use-call.ts';

const STATES = { holding: 'holds the lock', waiting: 'waits', running: 'runs' } as const;

const COLUMNS: readonly Column<ActivityEntry>[] = [
  [
    'State',
    ({ state, queued }) => {
      if (state === 'holding') return <strong>{STATES[state]}</strong>;
      return queued === undefined ? STATES[state] : `${STATES[state]} (+${queued})`;
    },
  ],
  ['Database', ({ database }) => database, 'wide-only'],
  [
    'Last SQL',
    ({ sql }) => (
      <span class="sql brief" title={sql}>
        {sql}
      </span>
    ),
  ],
  ['Client', ({ client }) => client, 'wide-only'],
  ['Age', ({ ageMs }) => durationText(ageMs), 'number'],
  ['Idle', ({ idleMs }) => (idleMs === 0 ? '' : durationText(idleMs)), 'number wide-only'],
];

const MIGRATION_COLUMNS: readonly Column<RunningMigration>[] = [
  ['Migration', ({ name }) => name],
  ['Database', ({ database }) => database, 'wide-only'],
  ['Phase', ({ phase }) => phase],
  ['Progress', ({ progress }) => progress],
  ['Age', ({ ageMs }) => durationText(ageMs), 'number'],
  ['Idle', ({ idleMs }) => (idleMs === 0 ? '' : durationText(idleMs)), 'number wide-only'],
];

interface InProgressProps {
  readonly canWrite: boolean;
  /** Time between an answer and the next request for the list. */
  readonly pauseMs: number;
}

/** The holders of write locks, the writes that wait for them, and long queries, on all members. */
export function InProgress({ canWrite, pauseMs }: InProgressProps) {
  const [message, setMessage] = useState('');
  const state = useCall<InProgressReport>('in-progress', {}, { pauseMs });
  const { value, refresh } = state;
  const cancel = async (entry: ActivityEntry): Promise<void> => {
    const { id, client, sql, database, migration } = entry;
    const hold =
      migration === undefined
        ? ''
        : ` That puts the migrations of ${database} on hold, until you run quorate migrate release.`;
    // Rows move while the list refreshes, so the click may have hit another one than was meant.
    if (!confirm(`Cancel this work of ${client}?${hold}\n\n${sql}`)) return;
    try {
      const { isCancelled } = await call<{ isCancelled: boolean }>(
        'cancel',
        { id },
        AbortSignal.timeout(30_000),
      );
      setMessage(isCancelled ? `Cancelled ${id}.${hold}` : `${id} had already ended.`);
    } catch (error) {
      setMessage(error instanceof Error ? error.message : String(error));
    }
    refresh();
  };
  const action: Column<ActivityEntry> = [
    'To end it',
    (entry) =>
      canWrite ? (
        <button type="button" onClick={() => cancel(entry)}>
          Cancel
        </button>
      ) : (
        <code>
          {['quorate cancel', entry.id, '-s', entry.node, ...(value?.tlsFlags ?? [])].join(' ')}
        </code>
      ),
  ];
  return (
    <section class="panel scrolls in-progress">
      <h2>Write locks and long queries</h2>
      <CallStatus subject="the write locks" state={state} />
      {value?.entries.length === 0 && (
        <p class="quiet empty">
          No write lock is held, and no long query is running
          {value.unknown.length > 0 && ' on the members that answer'}.
        </p>
      )}
      {value !== undefined && value.entries.length > 0 && (
        <Table columns={[...COLUMNS, action]} rows={value.entries} keyOf={({ id }) => id} />
      )}
      {value?.migrations !== undefined && (
        <>
          <h3>Migrations that are under way</h3>
          <Table
            columns={MIGRATION_COLUMNS}
            rows={value.migrations}
            keyOf={(each) => `${value.migrations?.indexOf(each)}`}
          />
        </>
      )}
      {value?.unknown.map(({ address, reason }) => (
        <p key={address} class="quiet more">
          The activity of {address} is unknown: {reason}
        </p>
      ))}
      {message !== '' && (
        <p class="more" role="status">
          {message}
        </p>
      )}
    </section>
  );
}
