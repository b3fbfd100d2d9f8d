import { textOf } from './format.ts';
import type { StatementReport } from './public.ts';

interface Step {
  readonly id: string;
  readonly parent: string;
  readonly detail: string;
}

/** Returns a hint about the cost of a query plan step, based on SQLite's description of the step. */
function hintOf(detail: string): readonly [kind: string, text: string] | undefined {
  if (/^SCAN .* USING .*INDEX/.test(detail)) return ['', 'reads a whole index'];
  if (/^SCAN (?!CONSTANT)/.test(detail)) return ['slow', 'reads every row: an index may help'];
  if (/^SEARCH .* USING AUTOMATIC/.test(detail)) {
    return ['slow', 'builds a temporary index for this query: a permanent index may help'];
  }
  if (/^SEARCH /.test(detail)) return ['good', 'looks rows up in an index'];
  if (/^USE TEMP B-TREE/.test(detail))
    return ['slow', 'sorts the rows: an index in this order would avoid the sort'];
  return undefined;
}

export function Plan({ statement: { rows, sql } }: { readonly statement: StatementReport }) {
  const steps = rows.map(([id, parent, , detail]): Step => {
    return { id: textOf(id), parent: textOf(parent), detail: textOf(detail) };
  });
  return (
    <section class="panel result">
      <header>
        <code class="sql">{sql}</code>
      </header>
      {steps.length === 0 ? (
        <p class="quiet">This statement has no query plan, because it reads no table.</p>
      ) : (
        <Steps steps={steps} parent="0" />
      )}
    </section>
  );
}

function Steps({ steps, parent }: { readonly steps: readonly Step[]; readonly parent: string }) {
  const here = steps.filter((step) => step.parent === parent);
  if (here.length === 0) return null;
  return (
    <ul class="plan">
      {here.map(({ id, detail }) => {
        const hint = hintOf(detail);
        return (
          <li key={id}>
            <code>{detail}</code>
            {hint !== undefined && <span class={`hint ${hint[0]}`}>{hint[1]}</span>}
            <Steps steps={steps} parent={id} />
          </li>
        );
      })}
    </ul>
  );
}
