import { isAt, wordsOf } from './words.ts';

const VECTOR_FUNCTION =
  /^(?:vector(?:32|_extract|_distance_cos|_distance_l2|_top_k)?|libsql_vector_idx)$/;
/** After one of these words, `vector` before a parenthesis is the name of a table, not a function call. */
const NAMES_TABLE = /^(?:table|exists|into|on|references|\.)$/;

/** Returns the first vector search function that a CREATE statement calls. Plain SQLite lacks these functions. */
export function vectorFunction(definition: string): string | undefined {
  const words = wordsOf(definition);
  const call = words.find(({ kind, text }, i) => {
    const isCall = kind === 'word' && VECTOR_FUNCTION.test(text) && isAt(words, i + 1, '(');
    return isCall && !(text === 'vector' && NAMES_TABLE.test(words[i - 1]?.text ?? ''));
  });
  return call?.text;
}
