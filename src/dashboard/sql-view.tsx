import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import type { SqlEditor } from './editor.ts';
import { NoDatabase } from './no-database.tsx';
import type { TablesReport } from './public.ts';
import { RunResult } from './run-result.tsx';
import { isInProgress, sqlRunner } from './sql-runner.ts';
import { useCall } from './use-call.ts';
import { chosenDatabase, isFollowed, linkTo, type ViewProps, valueIn } from './view.ts';

/** Maximum number of databases in the drop-down list. The one chosen on the Data page is always included. */
const OFFERED_MAX = 200;
const DEFAULT_SQL = 'SELECT name, type FROM sqlite_schema ORDER BY name;';

/** Each database has its own draft, so SQL moves to another database only if the user chooses that in the editor. */
function draftKey(database: string): string {
  return `quorate-sql:${database}`;
}

function draftOf(database: string): string {
  return sessionStorage.getItem(draftKey(database)) ?? DEFAULT_SQL;
}

/** Makes `text` the draft of a database, and points the URL at it, so that Reload and Back return to both. */
function keepDraft(database: string, text: string): void {
  sessionStorage.setItem(draftKey(database), text);
  const link = linkTo('sql', { database });
  if (location.hash !== link) location.replace(link);
}

export function SqlView({ cluster, hash }: ViewProps) {
  const { databases, members, canWrite } = cluster;
  const database = chosenDatabase(hash, databases) ?? 'app';
  const container = useRef<HTMLDivElement>(null);
  const [editor, setEditor] = useState<SqlEditor>();
  const [isEditorMissing, setEditorMissing] = useState(false);
  const [isLocal, setLocal] = useState(false);
  /** Whether the editor's SQL came from a link, and the user has neither edited nor run it. */
  const [isFromLink, setFromLink] = useState(false);
  const [run, setRun] = useState(sqlRunner.run);
  useEffect(() => sqlRunner.watch(setRun), []);

  const start = ({ isPlan = false, mayWrite = false }): void => {
    const asked = { database, sql: editor?.wanted ?? '', isPlan, mayWrite: mayWrite && canWrite };
    if (sqlRunner.start(asked, isLocal)) setFromLink(false);
  };
  const choose = (name: string): void => {
    const text = editor?.text ?? DEFAULT_SQL;
    keepDraft(name, text === DEFAULT_SQL ? draftOf(name) : text);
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
    editor.text = linked ?? draftOf(database);
    setFromLink(linked !== undefined);
    if (linked !== undefined && isFollowed(linked)) latest.current.start({ isPlan: wantsPlan });
  }, [editor, database, linked, wantsPlan]);

  const { value: schema } = useCall<TablesReport>('tables', { database });
  useEffect(() => {
    if (editor === undefined || schema === undefined) return;
    const names = schema.tables.map((table) => [table.name, table.columns.map(({ name }) => name)]);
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
          <DatabaseSelect databases={databases} chosen={database} choose={choose} />
          <label title="Read this node's own data. This works without a leader, but the data may be slightly stale">
            <input
              type="checkbox"
              checked={isLocal}
              onChange={({ currentTarget }) => setLocal(currentTarget.checked)}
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
      {!isLocal && !members.some(({ leader }) => leader) && (
        <p class="notice">
          This node reaches no leader, so SQL waits for one. Choose <b>local data</b> to query the
          node's own data, which may be stale.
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
  readonly choose: (name: string) => void;
}

function DatabaseSelect({ databases, chosen, choose }: SelectProps) {
  return (
    <label>
      <span class="wide-only">Database </span>
      <select
        aria-label="Database"
        value={chosen}
        onChange={({ currentTarget }) => choose(currentTarget.value)}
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
