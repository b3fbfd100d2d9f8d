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
        else if (!/^\s*(--.*)?$/.test(line))
          throw bad("the file has SQL before '-- +goose Up'; move the SQL below that line");
        break;
      }
      case 'up':
      case 'down':
        if (parts.has(marker))
          throw bad(`the file has the annotation '+goose ${marker}' twice; remove one`);
        if (statement !== undefined) throw bad(UNENDED);
        part = [];
        parts.set(marker, part);
        break;
      case 'statementbegin':
        if (part === undefined || statement !== undefined)
          throw bad(
            "'+goose StatementBegin' must be inside the Up or Down section, and cannot be nested",
          );
        statement = [];
        break;
      case 'statementend':
        if (part === undefined || statement === undefined)
          throw bad("'+goose StatementEnd' has no matching 'StatementBegin'");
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
        throw bad(`the annotation '+goose ${marker}' is not supported; remove it`);
    }
  }
  if (statement !== undefined) throw bad(UNENDED);
  const up = parts.get('up')?.join('\n').trim();
  if (up === undefined) throw bad("the file has no line '-- +goose Up'");
  return up === '' ? '' : `${up}\n`;
}

const UNENDED = "'+goose StatementBegin' has no matching 'StatementEnd'";
