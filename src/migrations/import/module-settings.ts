import { printable } from '../../common/base/index.ts';
import { MIGRATION_KINDS, type MigrationKind } from '../../common/migration-rules/index.ts';
import { requiredForm } from '../check-definition.ts';
import type { CodeMigrationOptions, FileNotice } from '../steps.ts';
import { SETTINGS } from './settings.ts';
import { folderError } from './text.ts';

/** Only a function can pause between its statements. */
const EXPORTS = [...SETTINGS, 'idleMs'] as const;

const ONLY_IN_CONTRACTS = 'only a migration of kind contract has that setting';

/** Any edit changes a module's checksum. */
const IGNORED_FIX =
  'correct it, or give it another name. If a database has already applied the module, load its directory with lenientUntil (--lenient-until) instead';

type ModuleSettings = Pick<CodeMigrationOptions, (typeof EXPORTS)[number]>;

/**
 * Reads the settings among a module's exports. Throws MIGRATION_FOLDER for a wrong `kind` or `mayLoseRows`. Another export
 * with the name of a setting only gets a notice, since an applied module may use that name for something else.
 */
export function moduleSettings(
  path: string,
  exported: Readonly<Record<string, unknown>>,
): { readonly settings: ModuleSettings; readonly notices: readonly FileNotice[] } {
  const kind = kindOf(path, exported.kind ?? undefined);
  const settings: ModuleSettings = {};
  const notices: FileNotice[] = [];
  for (const name of EXPORTS.filter((each) => (exported[each] ?? undefined) !== undefined)) {
    const isMisplaced = kind !== 'contract' && (name === 'after' || name === 'soakMs');
    const form =
      requiredForm(name, exported[name]) ?? (isMisplaced ? ONLY_IN_CONTRACTS : undefined);
    if (form === undefined) Object.assign(settings, { [name]: exported[name] });
    else if (name === 'mayLoseRows') throw folderError(path, `the export ${form}`);
    else {
      const text = `the export ${name} is ignored, because ${form}`;
      notices.push({ code: 'T5', text, fix: IGNORED_FIX });
    }
  }
  return { settings: { ...settings, kind }, notices };
}

function kindOf(path: string, kind: unknown): MigrationKind {
  if (kind === undefined) return 'breaking';
  const known = MIGRATION_KINDS.find((each) => each === kind && each !== 'data');
  if (known !== undefined) return known;
  const why = `the module exports the kind ${printable(String(kind))}; it must be expand, contract or breaking`;
  throw folderError(path, why);
}
