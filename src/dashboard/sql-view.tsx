import { useEffect, useRef, useState } from 'preact/hooks';
import { CallError, call } from './call.ts';
import type { SqlEditor } from './editor.ts';
import { Plan } from './plan.tsx';
import type { SqlQuestion, SqlReport, TablesReport } from './public.ts';
import { StatementResult } from './statement-result.tsx';
import { unkeyedList } from './unkeyed-list.ts';
import { useCall, useTicks } from './use-call.ts';
import { chosenDatabase, isFollowed, rememberDatabase, type ViewProps, valueIn } from './view.ts';

const DRAFT_KEY = 'quorate-sql';
/** Maximum number of databases in the drop-down list. The one chosen on the Data page is always included. */
const OFFERED_MAX = 200;
const DEFAULT_SQL = 'SELECT name, type FROM sqlite_schema ORDER BY name;';

interface RunResult {
  readonly report: SqlReport;
  readonly isPlan: boolean;
}

export function SqlView({ cluster, hash }: ViewProps) {
  const container = useRef<HTMLDivElement>(null);
  const editor = useRef<SqlEditor | undefined>(undefined);
  const running = useRef<AbortController | undefined>(undefined);
  const { databases, canWrite } = cluster;
  const [database, setDatabase] = useState(chosenDatabase(hash, databases) ?? 'app');
  const [isLocal, setLocal] = useState(false);
  const [result, setResult] = useState<RunResult>();
  const [startedAt, setStartedAt] = useState<number>();
  const [isReady, setReady] = useState(false);
  /** Whether the editor's SQL came from a link and the user has not run anything since. */
  const [isFromLink, setFromLink] = useState(false);

  const run = async ({ isPlan = false, mayWrite = false }): Promise<void> => {
    running.current?.abort();
    const abort = new AbortController();
    running.current = abort;
    setFromLink(false);
    setStartedAt(Date.now());
    const sql = editor.current?.wanted ?? '';
    const question: SqlQuestion = { database, sql, local: isLocal, isPlan, mayWrite };
    const report = await call<SqlReport>('sql', question, abort.signal).catch((error: unknown) => {
      return { statements: [], error: error instanceof CallError ? error.message : 'cancelled' };
    });
    if (running.current !== abort) return;
    running.current = undefined;
    setStartedAt(undefined);
    setResult({ report, isPlan });
  };
  const latestRun = useRef(run);
  latestRun.current = run;

  const asked = valueIn(hash, 'sql');
  const wantsPlan = valueIn(hash, 'plan') !== undefined;
  useEffect(() => {
    const box = container.current;
    if (box === null) return;
    let isOver = false;
    // The editor is loaded on demand, so that other views do not wait for it.
    void import('./editor.ts').then((module) => {
      if (isOver) return;
      editor.current = new module.SqlEditor(box, {
        text: asked ?? sessionStorage.getItem(DRAFT_KEY) ?? DEFAULT_SQL,
        run: () => void latestRun.current({ mayWrite: true }),
        changed: (text) => sessionStorage.setItem(DRAFT_KEY, text),
      });
      setReady(true);
      const isWanted = asked !== undefined && isFollowed(asked);
      setFromLink(asked !== undefined && !isWanted);
      if (isWanted) void latestRun.current({ isPlan: wantsPlan });
    });
    return () => {
      isOver = true;
      running.current?.abort();
      editor.current?.destroy();
      editor.current = undefined;
    };
  }, [asked, wantsPlan]);

  const { value: schema } = useCall<TablesReport>('tables', { database });
  useEffect(() => {
    if (!isReady || editor.current === undefined || schema === undefined) return;
    const names = schema.tables.map((table) => [table.name, table.columns.map(({ name }) => name)]);
    editor.current.schema = Object.fromEntries(names);
  }, [isReady, schema]);

  const isRunning = startedAt !== undefined;
  return (
    <>
      <section class="panel console">
        <div ref={container} class="editor" />
        <div class="toolbar">
          {isRunning ? (
            <button type="button" class="danger" onClick={() => running.current?.abort()}>
              Cancel
            </button>
          ) : (
            <button
              type="button"
              class="primary"
              onClick={() => run({ mayWrite: true })}
              title="Ctrl+Enter"
            >
              Run
            </button>
          )}
          <button type="button" disabled={isRunning} onClick={() => run({ isPlan: true })}>
            Plan
          </button>
          <label>
            <span class="wide-only">Database </span>
            <select
              aria-label="Database"
              value={database}
              onChange={({ currentTarget: { value } }) => {
                rememberDatabase(value);
                setDatabase(value);
              }}
            >
              {[...new Set([database, ...databases.slice(0, OFFERED_MAX)])].map((name) => (
                <option key={name}>{name}</option>
              ))}
              {databases.length > OFFERED_MAX && (
                <option disabled>for more databases, see the Data tab</option>
              )}
            </select>
          </label>
          <label title="Read this node's own data. This works without a leader, but the data may be slightly stale">
            <input
              type="checkbox"
              checked={isLocal}
              onChange={({ currentTarget }) => setLocal(currentTarget.checked)}
            />{' '}
            local data
          </label>
          <span class="quiet end">{canWrite ? 'Writes are allowed' : 'Read only'}</span>
        </div>
      </section>
      {isFromLink && (
        <p class="quiet">
          This SQL came from a link and has not been run. Check it, then press Run.
        </p>
      )}
      {isRunning && <Running since={startedAt} />}
      {!isRunning && result !== undefined && <Results result={result} />}
    </>
  );
}

function Running({ since }: { readonly since: number }) {
  useTicks(200);
  return (
    <p class="quiet" role="status">
      Running for {((Date.now() - since) / 1_000).toFixed(1)} s …
    </p>
  );
}

function Results({ result: { report, isPlan } }: { readonly result: RunResult }) {
  const Result = isPlan ? Plan : StatementResult;
  return (
    <div aria-live="polite">
      {unkeyedList(report.statements, (statement) => (
        <Result statement={statement} />
      ))}
      {report.error !== undefined && (
        <p class="notice bad" role="alert">
          {report.error}
        </p>
      )}
      {report.error === undefined && report.statements.length === 0 && (
        <p class="quiet">There was no statement to run.</p>
      )}
    </div>
  );
}
