import { randomUUID } from 'node:crypto';
import process from 'node:process';
import { Activity } from '../activity.ts';
import type { Instance } from '../protocol.ts';
import type { Settings } from '../settings.ts';
import { report } from '../standard-error.ts';
import { completeBackupsOnSigterm } from './before-sigterm.ts';
import { Bridge, resultOf } from './bridge.ts';
import { watchStartup } from './startup-end.ts';

/** Bounds the list of ancestors in a program that keeps starting itself again. */
const ANCESTORS_MAX = 16;

export const activity: Activity = new Activity();
let lineage: string[] | undefined;
let standbyToken: number | undefined;
let instance: Instance | undefined;

/** Returns `Instance.lineage`. Processes and threads that start after the first call inherit it. */
export function ownLineage(): readonly string[] {
  if (lineage === undefined) {
    lineage = [randomUUID(), ...(process.env.QUORATE_LINEAGE?.split(',', ANCESTORS_MAX) ?? [])];
    process.env.QUORATE_LINEAGE = lineage.join();
  }
  return lineage;
}

/** Called when a database is opened. Blocks like `standBy`, in case the settings were not known earlier. */
export function thisInstance(settings: Settings): Instance {
  if (instance === undefined) {
    standBy(settings);
    completeBackupsOnSigterm(settings);
    watchStartup(activity);
    instance = { lineage: ownLineage(), standbyToken, activity: activity.counters };
  }
  return instance;
}

/** With QUORATE_STANDBY=1, blocks until this is the active instance, and exits when it no longer is. Throws QuorateError. */
export function standBy(settings: Settings): void {
  if (standbyToken !== undefined || !settings.standby) return;
  const bridge = Bridge.get();
  resultOf(bridge.exchange('join', [settings]));
  standbyToken = Number(process.env.QUORATE_STANDBY_TOKEN) || becomeActive(settings);
  process.env.QUORATE_STANDBY_TOKEN = String(standbyToken);
  void bridge
    .request('untilReplaced', [settings, standbyToken], { keepsAlive: false })
    .then(({ failure }) => {
      if (failure !== undefined) report('error', failure.message);
      process.exit(1);
    });
}

/** The heartbeats get a thread and a client of their own, since a large result can occupy the usual ones for seconds. */
function becomeActive(settings: Settings): number {
  const asClient = { ...settings, node: undefined };
  return resultOf<'becomeActive'>(new Bridge().exchange('becomeActive', [asClient, ownLineage()]));
}
