import { textOf } from './format.ts';
import { ResultHeader, type ResultProps } from './result-header.tsx';

type Hint = readonly [kind: string, text: string];

interface Step {
  readonly id: string;
  readonly parent: string;
  readonly detail: string;
  readonly hint: Hint | undefined;
}

/**
 * Explains SQLite's description of a step. A plan shows neither conditions nor a LIMIT, so it does not tell how many
 * rows a scan reads, or whether it needs them all.
 */
function hintOf(detail: string, hasWhere: boolean): Hint | undefined {
  if (/^SCAN .* VIRTUAL TABLE INDEX /.test(detail))
    return ['', 'the virtual table finds the rows itself'];
  if (/^SCAN .* USING .*INDEX/.test(detail))
    return ['', 'reads row by row, in the order of an index'];
  if (/^SCAN (?!(\d+ )?CONSTANT ROW)/.test(detail)) {
    if (!hasWhere) return ['', 'reads row by row'];
    return ['slow', 'reads row by row: if WHERE rejects most rows, an index may help'];
  }
  if (/^SEARCH .* USING AUTOMATIC/.test(detail)) {
    return ['slow', 'builds a temporary index for this query: a permanent index may help'];
  }
  if (/^SEARCH /.test(detail)) return ['good', 'looks rows up in an index'];
  if (/^USE TEMP B-TREE/.test(detail)) return ['slow', 'sorts the rows for this query'];
  return undefined;
}

export function Plan({ database, statement }: ResultProps) {
  const hasWhere = /\bwhere\b/i.test(statement.sql);
  const steps = statement.rows.map(([id, parent, , cell]): Step => {
    const detail = textOf(cell);
    return { id: textOf(id), parent: textOf(parent), detail, hint: hintOf(detail, hasWhere) };
  });
  return (
    <section class="panel result">
      <ResultHeader database={database} statement={statement} />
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
      {here.map(({ id, detail, hint }) => (
        <li key={id}>
          <code>{detail}</code>
          {hint !== undefined && <span class={`hint ${hint[0]}`}>{hint[1]}</span>}
          <Steps steps={steps} parent={id} />
        </li>
      ))}
    </ul>
  );
}
