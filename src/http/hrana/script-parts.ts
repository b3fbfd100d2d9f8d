import { leavesState } from '../../client/index.ts';
import { droppedTable, splitStatements } from '../../common/sql/index.ts';

/** Words of statements that drop a table or change connection state. Only scripts that contain one are split. */
const SUSPECT = /\b(?:drop|pragma|attach|detach|temp|temporary)\b/i;

/** Part of a script that runs as one request. */
export interface ScriptPart {
  text: string;
  /**
   * True if the part is one statement that `SqlStream.run` must check on its own, such as DROP TABLE. False for a run
   * of ordinary statements.
   */
  readonly isStatement: boolean;
}

/** Splits a script into parts. With `isEach`, every statement is a part of its own. */
export function partsOf(script: string, isEach: boolean): readonly ScriptPart[] {
  if (isEach) return splitStatements(script).map((text) => ({ text, isStatement: true }));
  if (!SUSPECT.test(script)) return [{ text: script, isStatement: false }];
  const parts: ScriptPart[] = [];
  for (const text of splitStatements(script)) {
    const isStatement = droppedTable(text) !== undefined || leavesState(text);
    const last = parts.at(-1);
    if (isStatement || last === undefined || last.isStatement) parts.push({ text, isStatement });
    else last.text += `\n${text}`;
  }
  return parts;
}
