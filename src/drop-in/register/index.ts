/**
 * Puts Quorate in place of `better-sqlite3`, `libsql`, `node:sqlite` and `sqlite3`: `node --import quorate/register app.js`.
 * @module quorate/register
 */
import { writeSync } from 'node:fs';
import process from 'node:process';
import { isMainThread } from 'node:worker_threads';
import { QuorateError } from '../../common/base/index.ts';
import { backgroundClock } from '../../common/platform/index.ts';
import {
  Bridge,
  completeBackupsOnSigterm,
  ownLineage,
  processSettings,
  standBy,
} from '../bridge/index.ts';
import { namesCluster } from '../settings.ts';
import { report } from '../standard-error.ts';
import { guardAddons } from './guard-addons.ts';
import { guardPlaceholders } from './guard-placeholders.ts';
import { isTool } from './main-program.ts';
import { replaceModules } from './replace-modules.ts';
import { watchServers } from './watch-servers.ts';

function startInstance(): void {
  if (isMainThread) watchServers(backgroundClock, (message) => report('warn', message));
  // Otherwise the settings are read when the first database is opened.
  if (!namesCluster(process.env)) return;
  const settings = processSettings();
  // The other members need this node for their majority, however late the program opens its database.
  if (settings.node !== undefined && isMainThread) Bridge.get().post('start', [settings]);
  if (isMainThread) standBy(settings);
  completeBackupsOnSigterm(settings);
}

/** A package manager may run a script in another directory, so the paths in the variables are resolved here. */
function passOnSettings(): void {
  try {
    if (namesCluster(process.env)) processSettings();
  } catch (error) {
    // A tool does not need the settings, and the application reports their errors itself.
    if (!(error instanceof QuorateError)) throw error;
  }
}

try {
  replaceModules();
  guardAddons();
  guardPlaceholders();
  ownLineage();
  if (isTool()) passOnSettings();
  else startInstance();
} catch (error) {
  if (!(error instanceof QuorateError)) throw error;
  writeSync(2, `quorate/register: ${error.message}\n`);
  process.exit(1);
}
