import type { ComponentChildren } from 'preact';
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import type { SqlEditor } from './editor.ts';
import { numberText } from './format.ts';
import { NoDatabase } from './no-database.tsx';
import { SQL_MAX, type TablesReport } from './public.ts';
import { isInProgress } from './run.ts';
import { RunResult } from './run-result.tsx';
import { type Refusal, sqlRunner } from './sql-runner.ts';
import { tabStorage } from './tab-storage.ts';
import { useCall } from './use-call.ts';
import { useMarkSeen, useRun } from './use-run.ts';
import {
  chosenDatabase,
  isFollowed,
  linkTo,
  reachesLeader,
  type ViewProps,
  valueIn,
} from './view.ts';

/** Maximum number of databases in the drop-down list. The one chosen on the Data page is always included. */
const OFFERED_MAX = 200;
const DEFAULT_SQL = 'SELECT name, type FROM sqlite_schema ORDER BY name;';
/** Storage key that is set while "local data" is chosen. The choice outlives the view, which each table opens anew. */
const LOCAL_DATA = 'local data';

/** `shell` is the command that opens the same database in a terminal. */
const REFUSALS: Readonly<Record<Refusal, (shell: string) => ComponentChildren>> = {
  busy: () => 'No second run was started, because the one below was still in progress.',
  repeat: () =>
    'This write has just run, so it was not repeated. To repeat it, wait a second first.',
  'too-long': (shell) => (
    <>
      This SQL was not run, because it has more than {numberText(SQL_MAX)} characters. Save it in a
      file, and run that with <code>{shell} &lt; FILE</code>.
    </>
  ),
};

/** Each database has its own draft, so SQL that was written for one never appears under another. */
function draftKey(database: string): string {
  return `sql ${database}`;
}

function draftOf(database: string): string {
  return tabStorage.get(draftKey(database)) ?? DEFAULT_SQL;
}

/** Points the URL at the draft of a database, so that Reload and Back return to it. */
function openDraft(database: string): void {
  const link = linkTo('sql', { database });
  if (location.hash !== link) location.replace(link);
}

function keepDraft(database: string, text: string): void {
  tabStorage.set(draftKey(database), text);
  openDraft(database);
}

export function SqlView({ cluster, hash }: ViewProps) {
  const { databases, canWrite } = cluster;
  const database = chosenDatabase(hash, databases) ?? 'app';
  const container = useRef<HTMLDivElement>(null);
  const [editor, setEditor] = useState<SqlEditor>();
  const [isEditorMissing, setEditorMissing] = useState(false);
  const [isLocal, setLocal] = useState(tabStorage.get(LOCAL_DATA) !== undefined);
  /** Whether the editor's SQL came from a link, and the user has neither edited nor run it. */
  const [isFromLink, setFromLink] = useState(false);
  const [refusal, setRefusal] = useState<Refusal>();
  const run = useRun();

  const chooseLocal = (isChosen: boolean): void => {
    if (isChosen) tabStorage.set(LOCAL_DATA, 'chosen');
    else tabStorage.delete(LOCAL_DATA);
    setLocal(isChosen);
    // A query that waits for a leader would keep every other one from running.
    if (isChosen && !reachesLeader(cluster)) sqlRunner.moveToLocalData();
  };

  const start = ({ isPlan = false, mayWrite = false }): void => {
    const asked = { database, sql: editor?.wanted ?? '', isPlan, mayWrite: mayWrite && canWrite };
    const refused = sqlRunner.start(asked, isLocal);
    setRefusal(refused);
    if (refused === undefined) setFromLink(false);
  };
  const latest = useRef({ database, start });
  latest.current = { database, start };

  useEffect(() => {
    let opened: SqlEditor | undefined;
    // The editor is loaded on demand, so that other views do not wait for it.
    import('./editor.ts').then(
      (module) => {
        if (container.current === null) return;
        opened = new module.SqlEditor(container.current, {
          run: () => latest.current.start({ mayWrite: true }),
          changed: (text) => keepDraft(latest.current.database, text),
        });
        setEditor(opened);
      },
      () => setEditorMissing(true),
    );
    return () => opened?.destroy();
  }, []);

  const linked = valueIn(hash, 'sql');
  const wantsPlan = valueIn(hash, 'plan') !== undefined;
  // This is a layout effect, so that there is no moment at which the editor has the SQL of another database.
  useLayoutEffect(() => {
    if (editor === undefined) return;
    editor.open(database, draftOf(database));
    if (linked !== undefined) editor.replaceUndoably(linked);
    setRefusal(undefined);
    setFromLink(linked !== undefined);
    if (linked !== undefined && isFollowed(linked)) latest.current.start({ isPlan: wantsPlan });
  }, [editor, database, linked, wantsPlan]);
  // Until the editor has loaded and the effect above has run, a link may yet replace the report.
  useMarkSeen(editor === undefined ? undefined : run);

  const { value: schema } = useCall<TablesReport>('tables', { database });
  useLayoutEffect(() => {
    if (editor === undefined) return;
    const tables = schema?.tables ?? [];
    const names = tables.map((table) => [table.name, table.columns.map(({ name }) => name)]);
    editor.schema = Object.fromEntries(names);
  }, [editor, schema]);

  const isBusy = editor === undefined || isInProgress(run);
  return (
    <>
      <section class="panel console">
        <div ref={container} class="editor" />
        <div class="toolbar">
          <button
            type="button"
            class="primary"
            disabled={isBusy}
            onClick={() => start({ mayWrite: true })}
            title="Ctrl+Enter"
          >
            Run
          </button>
          <button type="button" disabled={isBusy} onClick={() => start({ isPlan: true })}>
            Plan
          </button>
          <DatabaseSelect databases={databases} chosen={database} />
          <label title="Read this node's own data. This works without a leader, but the data may be slightly stale">
            <input
              type="checkbox"
              checked={isLocal}
              onChange={({ currentTarget }) => chooseLocal(currentTarget.checked)}
            />{' '}
            local data
          </label>
          <span class="quiet end">{canWrite && !isLocal ? 'Writes are allowed' : 'Read only'}</span>
        </div>
      </section>
      {isEditorMissing && (
        <p class="notice bad" role="alert">
          The editor could not be loaded from the node. Reload the page.
        </p>
      )}
      {!isLocal && !reachesLeader(cluster) && (
        <p class="notice">
          This node reaches no leader, so SQL waits for one. Choose <b>local data</b> to query the
          node's own data, which may be stale.
        </p>
      )}
      {refusal !== undefined && (
        <p class="notice" role="status">
          {REFUSALS[refusal](`quorate shell -s ${cluster.address} ${database}`)}
        </p>
      )}
      {isFromLink && (
        <p class="quiet">
          This SQL came from a link and has not been run. Check it, then press Run.
        </p>
      )}
      {run !== undefined && <RunResult run={run} />}
      {!databases.includes(database) && <NoDatabase cluster={cluster} name={database} />}
    </>
  );
}

interface SelectProps {
  readonly databases: readonly string[];
  readonly chosen: string;
}

function DatabaseSelect({ databases, chosen }: SelectProps) {
  return (
    <label>
      <span class="wide-only">Database </span>
      <select
        aria-label="Database"
        value={chosen}
        onChange={({ currentTarget }) => openDraft(currentTarget.value)}
      >
        {[...new Set([...databases.slice(0, OFFERED_MAX), chosen])].map((name) => (
          <option key={name} value={name}>
            {name}
          </option>
        ))}
        {databases.length > OFFERED_MAX && (
          <option disabled>for more databases, see the Data tab</option>
        )}
      </select>
    </label>
  );
}
