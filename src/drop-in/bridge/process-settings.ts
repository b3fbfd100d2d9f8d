import { resolve } from 'node:path';
import process from 'node:process';
import { dropInNode, unknownVariableWarnings } from '../../app/index.ts';
import { cannotOpen, isPlaceholder } from '../../common/platform/index.ts';
import { FileSelection, type SelectedFile } from '../file-selection.ts';
import type { ReplicatedFile } from '../protocol.ts';
import { refuseLateVariables, type Settings, settingsOf } from '../settings.ts';
import { report } from '../standard-error.ts';
import { Bridge } from './bridge.ts';
import { isDeleted } from './deleted-files.ts';
import { thisInstance } from './process-identity.ts';

let settings: Settings | undefined;
let selection: FileSelection | undefined;

/** Returns this process's settings, which are read at the first call. Throws the errors of `settingsOf`. */
export function processSettings(): Settings {
  if (settings === undefined) {
    for (const warning of unknownVariableWarnings(process.env)) report('warn', warning);
    settings = settingsOf(process.env, exported('QUORATE_DEFAULT_ROOT'));
    // A child process may have another working directory.
    Object.assign(process.env, settings.variables);
    root();
    const dir = settings.node?.dir;
    dropInNode.isRunningOn = async (other) =>
      other === dir && (await Bridge.get().request('runsNode', [])).value === true;
  }
  return settings;
}

/** Child processes inherit the default, in a variable of its own so that it does not pass for a setting. */
function root(): string {
  return exported(isRootSet() ? 'QUORATE_ROOT' : 'QUORATE_DEFAULT_ROOT');
}

/** Returns the path in a variable, or else the working directory, and makes child processes inherit it. */
function exported(variable: string): string {
  const path = resolve(process.env[variable]?.trim() ?? '');
  process.env[variable] = path;
  return path;
}

function isRootSet(): boolean {
  return Boolean(process.env.QUORATE_ROOT?.trim());
}

/** Returns undefined for a local file. QUORATE_FILES is read at the first call. Throws QuorateError OPTIONS. */
export function selectedFile(path: string): SelectedFile | undefined {
  if (selection === undefined) {
    if (settings !== undefined) refuseLateVariables(settings, process.env);
    selection = new FileSelection(root(), process.env.QUORATE_FILES);
  }
  return selection.select(path);
}

/** Throws SQLITE_CANTOPEN for a local file, which gets here only if no real driver has taken it. */
export function replicatedFile(path: string, mustExist: boolean, timeoutMs = 0): ReplicatedFile {
  const file = selectedFile(path);
  if (file !== undefined) {
    const instance = thisInstance(processSettings());
    const wasDeleted = isDeleted(file.realPath);
    return {
      ...file,
      settings: processSettings(),
      instance,
      defaultRoot: isRootSet() ? undefined : root(),
      // pm2 loads the application from a script of its own.
      program: process.env.pm_exec_path ?? process.argv[1],
      mustExist,
      wasDeleted,
      timeoutMs,
    };
  }
  const why = isPlaceholder(path)
    ? 'it is the placeholder of a replicated database: add it there, or delete it to start an empty local file'
    : 'a local file needs quorate/register and the real driver, installed for this version of Node';
  throw cannotOpen(
    `${resolve(path)} is not in QUORATE_FILES, whose paths start at ${root()}, but ${why}`,
  );
}
