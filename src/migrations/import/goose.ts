import { isComplete } from '../../common/sql/index.ts';
import { folderError } from './text.ts';

const MARKER = /^\s*--\s*\+goose\s+(.*?)\s*$/i;

export function isGoose(text: string): boolean {
  return /^\s*--\s*\+goose\s+up\s*$/im.test(text);
}

/** Returns the SQL of the "Up" section of a goose file. Throws MIGRATION_FOLDER. */
export function gooseUp(source: string, text: string): string {
  const bad = (what: string) => folderError(source, what);
  const parts = new Map<string, string[]>();
  let part: string[] | undefined;
  /** Lines collected since a `-- +goose StatementBegin` comment; undefined outside of such a block. */
  let statement: string[] | undefined;
  for (const line of text.split('\n')) {
    const marker = MARKER.exec(line)?.[1]?.toLowerCase().replaceAll(/\s+/g, ' ');
    switch (marker) {
      case undefined: {
        const lines = statement ?? part;
        if (lines !== undefined) lines.push(line);
        else if (!/^\s*(--.*)?$/.test(line)) throw bad("begins before '-- +goose Up'; move it");
        break;
      }
      case 'up':
      case 'down':
        if (parts.has(marker)) throw bad(`has '+goose ${marker}' twice`);
        if (statement !== undefined) throw bad(UNENDED);
        part = [];
        parts.set(marker, part);
        break;
      case 'statementbegin':
        if (part === undefined || statement !== undefined)
          throw bad("'StatementBegin' stands at a wrong place");
        statement = [];
        break;
      case 'statementend':
        if (part === undefined || statement === undefined)
          throw bad("'StatementEnd' lacks its 'StatementBegin'");
        // goose treats the lines from StatementBegin to StatementEnd as one statement, so add a missing semicolon.
        part.push(...statement, ...(isComplete(statement.join('\n')) ? [] : [';']));
        statement = undefined;
        break;
      // These goose directives need no action. Quorate always uses a transaction, and refuses SQL that cannot run in
      // one.
      case 'no transaction':
      case 'envsub off':
        break;
      default:
        throw bad(`the marker '+goose ${marker}' cannot be honoured; take it out`);
    }
  }
  if (statement !== undefined) throw bad(UNENDED);
  const up = parts.get('up')?.join('\n').trim();
  if (up === undefined) throw bad("lacks the line '-- +goose Up'");
  return up === '' ? '' : `${up}\n`;
}

const UNENDED = "'StatementBegin' lacks its 'StatementEnd'";
