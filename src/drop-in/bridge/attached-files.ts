import { cannotOpen } from '../../common/platform/index.ts';
import { classify, foldCase, piecesOf, splitStatements, unquoted } from '../../common/sql/index.ts';
import { fileOf } from './file-uri.ts';
import { selectedFile } from './process-settings.ts';

/**
 * Throws SQLITE_CANTOPEN unless every file that the SQL attaches is known to be local. A real driver would create a
 * replicated file that has no placeholder yet, and keep its writes on this host.
 */
export function checkAttachedFiles(script: string): void {
  // This only saves splitting the other scripts.
  if (!/\battach\b/i.test(script)) return;
  for (const sql of splitStatements(script)) {
    if (classify(sql).kind !== 'attach') continue;
    const [, file, next] = [...piecesOf(sql)].filter(({ text }) => foldCase(text) !== 'database');
    const isLiteral = file?.kind === 'text' || file?.text.startsWith('"');
    if (!isLiteral || foldCase(next?.text ?? '') !== 'as') {
      throw cannotOpen(
        'Quorate cannot tell whether this ATTACH names a replicated file: write the path as a string literal',
      );
    }
    const { path } = fileOf(unquoted(file.text));
    if (path !== undefined && selectedFile(path) !== undefined) {
      throw cannotOpen(
        `${path} is replicated, so it cannot be attached: open it by itself, or leave it out of QUORATE_FILES`,
      );
    }
  }
}
