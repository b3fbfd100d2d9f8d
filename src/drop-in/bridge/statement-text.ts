import type { Value } from '../../common/base/index.ts';
import { formatLiteral, parameterNames, realText, tokens } from '../../common/sql/index.ts';

/** Returns a statement with values in place of its parameters, like `sqlite3_expanded_sql`, which can cut long ones. */
export function expanded(sql: string, values: readonly Value[], bytesMax = Infinity): string {
  const names = parameterNames(sql);
  let highest = 0;
  let text = '';
  for (const { kind, start, end } of tokens(sql)) {
    const token = sql.slice(start, end);
    if (kind !== 'parameter') {
      text += token;
      continue;
    }
    const numbered = token === '?' ? highest + 1 : Number(token.slice(1));
    const number = token[0] === '?' ? numbered : names.indexOf(token) + 1;
    highest = Math.max(highest, number);
    text += literalOf(values[number - 1] ?? null, bytesMax);
  }
  return text;
}

function literalOf(value: Value, bytesMax: number): string {
  if (typeof value === 'number') return realText(value);
  if (value === null || typeof value === 'bigint') return formatLiteral(value);
  const bytes = Buffer.from(value);
  if (bytes.length <= bytesMax) return formatLiteral(value);
  const start = bytes.subarray(0, bytesMax);
  const shown = formatLiteral(typeof value === 'string' ? start.toString() : start);
  return `${shown}/*+${bytes.length - bytesMax} bytes*/`;
}
