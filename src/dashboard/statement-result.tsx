import { useState } from 'preact/hooks';
import { countText, durationText } from './format.ts';
import type { StatementReport } from './public.ts';
import { canChart, ResultChart } from './result-chart.tsx';
import { ResultTable } from './result-table.tsx';

export function StatementResult({ statement }: { readonly statement: StatementReport }) {
  const [wantsChart, setWantsChart] = useState(false);
  const { sql, columns, rows, cut, changed, ms } = statement;
  const isChart = wantsChart && canChart(statement);
  const amount =
    columns.length === 0 ? `${countText(changed, 'row')} changed` : countText(rows.length, 'row');
  return (
    <section class="panel result">
      <header>
        <code class="sql" title={sql}>
          {sql}
        </code>
        <span class="quiet">
          {amount} · {durationText(ms)}
        </span>
        {canChart(statement) && (
          <button type="button" aria-pressed={isChart} onClick={() => setWantsChart(!isChart)}>
            {isChart ? 'Table' : 'Chart'}
          </button>
        )}
      </header>
      {cut !== undefined && <p class="notice">Result truncated: {cut}.</p>}
      {isChart && <ResultChart statement={statement} />}
      {!isChart && columns.length > 0 && <ResultTable statement={statement} />}
    </section>
  );
}
