import { SQL_FILE } from './contents.ts';
import { inOrder, type MigrationFile } from './order.ts';
import { refusePlaceholder } from './placeholder.ts';
import { decoded, folderError } from './text.ts';
import type { FolderText, MigrationFiles } from './types.ts';

const KIND = '(?:\\.(expand|data|contract|breaking))?';
const VERSIONED = new RegExp(`^(([VU])(\\d+(?:[._]\\d+)*)__.+?)${KIND}\\.sql$`);
const CALLBACK = /^(?:before|after|create)[A-Z]/;
const REPEATABLE = new RegExp(`^(R__.+?)${KIND}\\.sql$`);

export function isFlyway(name: string): boolean {
  const file = name.replace(SQL_FILE, '.sql');
  return VERSIONED.test(file) || REPEATABLE.test(file);
}

/**
 * Picks the migrations from the file paths of a Flyway directory, ordered by version. As in Flyway, versions may have
 * several parts (1.2) and need not be consecutive. Throws MIGRATION_FOLDER, MIGRATION_DUPLICATE.
 */
export function flywayFiles(directory: string, paths: readonly string[]): MigrationFile[] {
  const versioned: (MigrationFile & { readonly number: readonly bigint[] })[] = [];
  const undo = new Map<string, string>();
  const repeatable: MigrationFile[] = [];
  for (const file of paths) {
    const base = file.slice(file.lastIndexOf('/') + 1).replace(SQL_FILE, '.sql');
    const [, name, letter, digits, kindInName] = VERSIONED.exec(base) ?? [];
    const [, again, kind] = REPEATABLE.exec(base) ?? [];
    if (again !== undefined) {
      repeatable.push({ name: again, file, kindInName: kind, isRepeatable: true });
    } else if (name === undefined || digits === undefined) {
      const why = CALLBACK.test(base)
        ? 'Flyway callbacks are not supported; turn this one into a hook (docs/reference/migrations-in-code.md), ' +
          'and move the file out of the migrations directory'
        : "this is not a Flyway file name; name the file like 'V1__name.sql', or move it out of the migrations directory";
      throw folderError(`${directory}/${file}`, why);
    } else {
      const number = flywayVersion(digits);
      if (letter === 'U') undo.set(number.join('.'), file);
      else versioned.push({ name, file, kindInName, number });
    }
  }
  const sorted = inOrder(versioned);
  for (const { number } of sorted) undo.delete(number.join('.'));
  for (const file of undo.values()) {
    const why =
      'this undo script has no matching V file; restore that file, or, if this is a refinery migration, rename it to start with V';
    throw folderError(`${directory}/${file}`, why);
  }
  return [...repeatable, ...sorted];
}

/** Throws MIGRATION_FOLDER for Flyway features that Quorate lacks: `${…}` placeholders and `shouldExecute`. */
export async function refuseSettings(files: MigrationFiles, script: FolderText): Promise<void> {
  const { source } = script;
  const bytes = await files.read(`${source}.conf`).catch(() => new Uint8Array());
  const settings = decoded(`${source}.conf`, bytes);
  const condition = settingOf(settings, 'shouldExecute');
  if (condition !== undefined && condition.toLowerCase() !== 'true') {
    const why =
      `conditional Flyway migrations are not supported, and ${source}.conf sets shouldExecute=${condition}; ` +
      'remove that setting, or move the file out of the migrations directory';
    throw folderError(source, why);
  }
  if (settingOf(settings, 'placeholderReplacement')?.toLowerCase() !== 'false') {
    const kept = `placeholderReplacement=false in ${source}.conf, as you would for Flyway`;
    refusePlaceholder(script, kept);
  }
}

/** Returns a setting from the `.conf` file that Flyway allows beside a script. */
function settingOf(settings: string, name: string): string | undefined {
  return new RegExp(`^[ \\t]*${name}[ \\t]*[=:][ \\t]*(.*?)\\s*$`, 'im').exec(settings)?.[1];
}

/** Splits a Flyway version such as '1.2' into numbers, dropping trailing zeros so that 1.0 equals 1. */
export function flywayVersion(text: string): bigint[] {
  const parts = text.split(/[._]/).map(BigInt);
  while (parts.length > 1 && parts.at(-1) === 0n) parts.pop();
  return parts;
}
