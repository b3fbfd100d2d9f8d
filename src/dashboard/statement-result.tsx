import { useState } from 'preact/hooks';
import { countText, durationText } from './format.ts';
import type { StatementReport } from './public.ts';
import { canChart, ResultChart } from './result-chart.tsx';
import { ResultHeader, type ResultProps } from './result-header.tsx';
import { ResultTable } from './result-table.tsx';

export function StatementResult({ database, statement }: ResultProps) {
  const [wantsChart, setWantsChart] = useState(false);
  const { columns, cut } = statement;
  const isChart = wantsChart && canChart(statement);
  return (
    <section class="panel result">
      <ResultHeader database={database} statement={statement}>
        <span class="quiet">{summaryOf(statement)}</span>
        {canChart(statement) && (
          <button type="button" aria-pressed={isChart} onClick={() => setWantsChart(!isChart)}>
            {isChart ? 'Table' : 'Chart'}
          </button>
        )}
      </ResultHeader>
      {cut !== undefined && <p class="notice">Result truncated: {cut}.</p>}
      {isChart && <ResultChart statement={statement} />}
      {!isChart && columns.length > 0 && <ResultTable statement={statement} />}
    </section>
  );
}

export function summaryOf({ columns, rows, changed, outcome, ms }: StatementReport): string {
  const time = durationText(ms);
  // A write counts the rows that it has changed. With RETURNING, the table may show only some of them.
  if (changed !== undefined)
    return outcome === 'committed' ? `${countText(changed, 'row')} changed · ${time}` : time;
  return columns.length > 0 ? `${countText(rows.length, 'row')} · ${time}` : time;
}
