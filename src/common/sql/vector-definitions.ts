import { firstKeyword } from './statements.ts';
import { findOutside, isAt, type Word, wordsOf } from './words.ts';

/** The table in which libSQL lists its vector indexes. */
export const LIBSQL_INDEX_LIST = 'libsql_vector_meta_shadow';

const VECTOR_TYPE = /^(?:F32_BLOB|FLOAT32)\s*\(\s*0*([1-9]\d*)\s*\)$/i;
const VECTOR_FUNCTION =
  /^(?:vector(?:32|_extract|_distance_cos|_distance_l2|_top_k)?|libsql_vector_idx)$/;
/** After one of these words, `vector` before a parenthesis is the name of a table, not a function call. */
const NAMES_TABLE = /^(?:table|exists|into|on|references|\.)$/;

/** Returns 3 for the column type `F32_BLOB(3)`, and undefined for a type that is not a vector. */
export function vectorDimensions(declaredType: string): number | undefined {
  const match = VECTOR_TYPE.exec(declaredType);
  return match === null ? undefined : Number(match[1]);
}

/** Returns the first vector search function that a CREATE statement calls. Plain SQLite lacks these functions. */
export function vectorFunction(definition: string): string | undefined {
  const words = wordsOf(definition);
  const call = words.find(({ kind, text }, i) => {
    const isCall = kind !== 'text' && VECTOR_FUNCTION.test(text) && isAt(words, i + 1, '(');
    return isCall && !(text === 'vector' && NAMES_TABLE.test(words[i - 1]?.text ?? ''));
  });
  return call?.text;
}

/** Returns the name of the table in which libSQL keeps the content of a vector index. */
export function libsqlShadowOf(index: string): string {
  return `${index}_shadow`;
}

/** Whether a statement that SQLite has compiled is a CREATE INDEX that calls `libsql_vector_idx` anywhere. */
export function isVectorDefinition(sql: string): boolean {
  if (firstKeyword(sql) !== 'CREATE') return false;
  const words = wordsOf(sql);
  if (!isAt(words, 1, 'index') && !isAt(words, 1, 'unique', 'index')) return false;
  const start = indexColumnsAt(words);
  return words.some((_, at) => at > start && isVectorIndexCall(words, at));
}

export function isVectorIndexCall(words: readonly Word[], at: number): boolean {
  return words[at]?.text === 'libsql_vector_idx' && isAt(words, at + 1, '(');
}

/** Returns the position of the parenthesis that opens the columns of a CREATE INDEX. The table's name is before it. */
export function indexColumnsAt(words: readonly Word[]): number {
  // ON is a reserved word, so it cannot be a name without quotes.
  return findOutside(words, ['on']) + 2;
}

/** Returns the condition of a CREATE INDEX without comments at its end; undefined = the index holds all rows. */
export function indexCondition(sql: string): string | undefined {
  const words = wordsOf(sql);
  const where = findOutside(words, ['where']);
  return where < 0 ? undefined : sql.slice(words[where + 1].start, words.at(-1)?.end);
}
