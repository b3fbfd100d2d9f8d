import { isBlank, tokens } from '../../common/sql/index.ts';
import { folderError } from './text.ts';
import type { FolderText } from './types.ts';

/**
 * Throws MIGRATION_FOLDER for a placeholder `${name}`. Flyway and Liquibase replace these, even in string literals, but
 * Quorate does not. `kept`: advice on how to write a `${…}` that is meant literally.
 */
export function refusePlaceholder({ source, text }: FolderText, kept: string): void {
  for (const token of tokens(text)) {
    if (isBlank(token)) continue;
    const { kind, start, end } = token;
    // Outside of string literals, the tokenizer returns the `$` of `${name}` alone, so also search the text after it.
    const piece = text.slice(start, kind === 'illegal' ? start + 200 : end);
    const [placeholder] =
      (kind === 'illegal' ? /^\$\{[^}\n]*\}/ : /\$\{[^}\n]*\}/).exec(piece) ?? [];
    if (placeholder === undefined) continue;
    const line = text.slice(0, start).split('\n').length;
    const why =
      `line ${line} has the placeholder ${placeholder}, which Quorate does not substitute; replace it with its value, ` +
      `or, if it is meant literally, write ${kept}`;
    throw folderError(source, why);
  }
}
