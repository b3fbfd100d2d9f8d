import { DatabaseChoice } from './database-choice.tsx';
import { durationText, timeText } from './format.ts';
import type { MigrationsReport, ParticipantReport } from './public.ts';
import { type Column, Table } from './table.tsx';
import { useCall, useTicks } from './use-call.ts';
import { chosenDatabase, type ViewProps } from './view.ts';

const POLL_MS = 5_000;

const PARTICIPANT_COLUMNS: readonly Column<ParticipantReport>[] = [
  ['Instance', ({ name }) => <code>{name}</code>],
  ['Release', ({ release, state }) => release || state],
  ['Knows up to', ({ knows }) => knows, 'number'],
  ['Last seen', ({ silentMs }) => (silentMs === undefined ? '' : `${durationText(silentMs)} ago`)],
];

const APPLIED_COLUMNS: readonly Column<MigrationsReport['applied'][number]>[] = [
  ['Migration', ({ name }) => name],
  ['Kind', ({ kind }) => kind],
  ['When', ({ finishedMs }) => timeText(finishedMs)],
];

type Lines = { readonly lines: readonly MigrationsReport[] };

/** Shows the migration state of a database, and which nodes or client programs the migrations are waiting for. */
export function MigrationsView({ cluster: { databases }, hash }: ViewProps) {
  const database = chosenDatabase(hash, databases) ?? 'app';
  const { value, failure } = useCall<Lines>('migrations', { database }, useTicks(POLL_MS));
  return (
    <>
      <DatabaseChoice view="migrations" databases={databases} chosen={database} />
      {failure !== undefined && <p class="notice bad">{failure}</p>}
      {value?.lines.length === 0 && (
        <p class="panel quiet empty">
          No application has registered migrations for {database}. To use migrations, pass the
          option <code>schema</code>, or run <code>quorate migrate new</code>.
        </p>
      )}
      {value?.lines.map((line) => (
        <NamespacePanel key={line.namespace} line={line} />
      ))}
    </>
  );
}

function NamespacePanel({ line }: { readonly line: MigrationsReport }) {
  const { namespace, version, floor, phase, participants, pending, waits, applied } = line;
  return (
    <section class="panel migrations">
      <header>
        <h2>{namespace}</h2>
        <dl>
          <dt>Version</dt>
          <dd>{version}</dd>
          <dt title="An application must know the migrations up to this version to use the database">
            Minimum version
          </dt>
          <dd>{floor}</dd>
          <dt>Phase</dt>
          <dd>{phase}</dd>
        </dl>
      </header>
      {waits.map(({ migration, why, who, commands }) => (
        <div key={`${migration} ${why}`} class="notice">
          <p>
            <b>{migration}</b> is waiting: {why}
          </p>
          {who.length > 0 && <p>Waiting for: {who.join(', ')}</p>}
          {commands.map((command) => (
            <pre key={command}>{command}</pre>
          ))}
        </div>
      ))}
      {pending.length > 0 && (
        <p>Next: {pending.map(({ name, kind }) => `${name} (${kind})`).join(', ')}</p>
      )}
      {pending
        .filter(({ progress }) => progress !== undefined)
        .map(({ name, progress }) => (
          <p key={name}>
            <b>{name}</b>: {progress}
          </p>
        ))}
      <div class="halves">
        <section class="scrolls">
          <h3>Instances of the application</h3>
          <Table columns={PARTICIPANT_COLUMNS} rows={participants} keyOf={({ name }) => name} />
        </section>
        <section class="scrolls">
          <h3>Applied migrations</h3>
          <Table columns={APPLIED_COLUMNS} rows={applied} keyOf={({ name }) => name} />
        </section>
      </div>
    </section>
  );
}
