import { QuorateError } from '../../common/base/index.ts';
import { isAt, nameAt, type Word, wordsOf } from '../../common/sql/index.ts';

/** What the search for REGEXP asks of the connection that is going to run the statement. */
export interface RegexpProbe {
  /** Rejects with SQLite's error. Runs nothing. */
  compile(sql: string): Promise<unknown>;
  isTemporary(table: string): Promise<boolean>;
}

/**
 * Whether the built-in REGEXP could answer for this statement. `regexp` can also be a name, so SQLite's parser decides what each
 * occurrence is. Rejects if the statement itself is wrong.
 */
export async function callsRegexp(sql: string, probe: RegexpProbe): Promise<boolean> {
  const words = wordsOf(sql);
  if (!words.some(({ text }) => text === 'regexp') || (await isStored(words, probe))) return false;
  for (const [at, word] of words.entries()) {
    if (word.text !== 'regexp') continue;
    const parsesAs = (other: string): Promise<boolean> =>
      parses(`${sql.slice(0, word.start)} ${other} ${sql.slice(word.end)}`, probe);
    // Another name can take the place of a name, but not of the operator. A sum can take that of a call, but not of a table.
    const isOperator = word.kind === 'word' && !(await parsesAs('other'));
    if (!isOperator && !(isAt(words, at + 1, '(') && (await parsesAs('1 + other')))) continue;
    await probe.compile(sql);
    return true;
  }
  return false;
}

/** Whether an existing temporary view or trigger calls REGEXP. `definition` is its SQL in `sqlite_temp_schema`. */
export function temporaryCallsRegexp(definition: string, probe: RegexpProbe): Promise<boolean> {
  const words = wordsOf(definition);
  // Under its own name, SQLite would say that it exists, and parse no further.
  const body = definition.slice(words[nameAt(words, 2).end].start);
  return callsRegexp(`CREATE TEMP ${words[1].text} quorate_probe ${body}`, probe);
}

/**
 * Whether a statement stores a definition. SQLite itself keeps REGEXP out of those. It refuses a table or index unless that
 * exists already, and a view or trigger when it is used.
 */
async function isStored(words: readonly Word[], probe: RegexpProbe): Promise<boolean> {
  if (isAt(words, 0, 'create', 'index') || isAt(words, 0, 'create', 'unique')) return true;
  if (isAt(words, 0, 'create', 'table')) {
    const { schema, end } = nameAt(words, 2);
    return schema !== 'temp' && !isAt(words, end, 'as');
  }
  if (isAt(words, 0, 'create', 'view')) return nameAt(words, 2).schema !== 'temp';
  if (!isAt(words, 0, 'create', 'trigger')) return false;
  const trigger = nameAt(words, 2);
  const table = nameAt(words, words.findIndex((_, at) => isAt(words, at, 'on')) + 1);
  // A trigger on a temporary table is temporary, without saying so.
  return trigger.schema !== 'temp' && !(await probe.isTemporary(table.written));
}

async function parses(sql: string, probe: RegexpProbe): Promise<boolean> {
  try {
    await probe.compile(sql);
    return true;
  } catch (error) {
    if (!(error instanceof QuorateError) || error.code !== 'SQLITE_ERROR') throw error;
    return !error.message.includes(': syntax error');
  }
}
