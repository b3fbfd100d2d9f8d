import { CallStatus } from './call-status.tsx';
import { DatabaseChoice } from './database-choice.tsx';
import { numberText, timeText } from './format.ts';
import { NoDatabase } from './no-database.tsx';
import type { ClusterReport, InstanceReport, MigrationsReport, ProblemReport } from './public.ts';
import { type Column, Table } from './table.tsx';
import { unkeyedList } from './unkeyed-list.ts';
import { useCall } from './use-call.ts';
import { chosenDatabase, reachesLeader, type ViewProps } from './view.ts';

const PAUSE_MS = 3_000;

const INSTANCE_COLUMNS: readonly Column<InstanceReport>[] = [
  ['Instance', ({ name }) => <code>{name}</code>],
  ['Process', ({ process }) => process, 'wide-only'],
  ['Release', ({ release }) => release],
  ['Last contact', ({ lastContact }) => lastContact, 'wide-only'],
  ['State', ({ state }) => state],
];

const APPLIED_COLUMNS: readonly Column<MigrationsReport['applied'][number]>[] = [
  ['Migration', ({ name }) => name],
  ['Kind', ({ kind }) => kind, 'wide-only'],
  ['By', ({ by }) => <code>{by}</code>, 'wide-only'],
  ['Release', ({ release }) => release],
  ['When', ({ finishedMs }) => (finishedMs > 0 ? timeText(finishedMs) : '')],
  ['Pages', ({ pages }) => numberText(pages), 'number wide-only'],
];

type Namespaces = { readonly namespaces: readonly MigrationsReport[] };

/** Shows what `quorate migrate status` does: the state of a database's migrations, and what is in their way. */
export function MigrationsView({ cluster, hash }: ViewProps) {
  const { databases } = cluster;
  const chosen = chosenDatabase(hash, databases);
  if (chosen === undefined) return <NoDatabase cluster={cluster} />;
  return (
    <>
      <DatabaseChoice view="migrations" databases={databases} chosen={chosen} />
      {databases.includes(chosen) ? (
        <Migrations cluster={cluster} database={chosen} />
      ) : (
        <NoDatabase cluster={cluster} name={chosen} />
      )}
    </>
  );
}

interface MigrationsProps {
  readonly cluster: ClusterReport;
  readonly database: string;
}

function Migrations({ cluster, database }: MigrationsProps) {
  const isLocal = !reachesLeader(cluster);
  const name = isLocal ? 'local-migrations' : 'migrations';
  const state = useCall<Namespaces>(name, { database }, { pauseMs: PAUSE_MS });
  const namespaces = state.value?.namespaces;
  return (
    <>
      <CallStatus subject={`the migrations of ${database}`} state={state} />
      {isLocal && namespaces !== undefined && (
        <p class="notice">
          No leader answers, so this is read from local data. It may be out of date, and does not
          tell which instances are still running.
        </p>
      )}
      {namespaces?.length === 0 && (
        <p class="panel quiet empty">
          No application has registered migrations for {database}. To use migrations, pass the
          option <code>schema</code>, or run <code>quorate migrate new</code>.
        </p>
      )}
      {namespaces?.map((report) => (
        <NamespacePanel key={report.namespace} database={database} report={report} />
      ))}
    </>
  );
}

interface PanelProps {
  readonly database: string;
  readonly report: MigrationsReport;
}

function NamespacePanel({ database, report }: PanelProps) {
  const { namespace, version, newestVersion, floor, phase, next } = report;
  const { problems, progress, controls, instances, hiddenInstances, applied } = report;
  return (
    <section class="panel migrations">
      <header>
        <h2>{database}</h2>
        <dl>
          <div>
            <dt>Namespace</dt>
            <dd>{namespace}</dd>
          </div>
          <div>
            <dt>Version</dt>
            <dd>
              {version} of {newestVersion}
            </dd>
          </div>
          <div>
            <dt title="An application must know the migrations up to this version to use the database">
              Minimum version
            </dt>
            <dd>{floor}</dd>
          </div>
          <div>
            <dt>Phase</dt>
            <dd>{phase}</dd>
          </div>
        </dl>
      </header>
      {unkeyedList(problems, (problem) => (
        <Problem problem={problem} />
      ))}
      {next.length > 0 && (
        <p>Next: {next.map(({ name, kind }) => `${name} (${kind})`).join(', ')}</p>
      )}
      {unkeyedList([...progress, ...controls], (line) => (
        <p>{line}</p>
      ))}
      <section class="scrolls">
        <h3>Instances of the application</h3>
        {instances.length === 0 ? (
          <p class="quiet more">No instance is registered.</p>
        ) : (
          <Table columns={INSTANCE_COLUMNS} rows={instances} keyOf={({ name }) => name} />
        )}
        {hiddenInstances !== undefined && <p class="quiet more">{hiddenInstances}</p>}
      </section>
      {applied.length > 0 && (
        <section class="scrolls">
          <h3>Applied migrations</h3>
          <Table columns={APPLIED_COLUMNS} rows={applied} keyOf={({ name }) => name} />
        </section>
      )}
    </section>
  );
}

function Problem({ problem }: { readonly problem: ProblemReport }) {
  const { isFailure, text, details, commands } = problem;
  return (
    <div class={isFailure ? 'notice bad' : 'notice'} role={isFailure ? 'alert' : undefined}>
      <p>
        <b>{text}</b>
      </p>
      {unkeyedList(details, (detail) => (
        <p>{detail}</p>
      ))}
      {unkeyedList(commands, (command) => (
        <pre>{command}</pre>
      ))}
    </div>
  );
}
