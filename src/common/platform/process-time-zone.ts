import { existsSync, readdirSync, readFileSync, realpathSync, statSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { hasSummerTime, timeZoneNamed } from '../time-zones/index.ts';

const ZONE_FILES = '/usr/share/zoneinfo';

let latest: { readonly variable: string | undefined; readonly name: string } | undefined;

/**
 * Returns the zone that a SQLite driver would use, as `timeZoneNamed` takes it. Programs may set TZ at any time. If only the
 * C library can interpret TZ, the result is a name that no node knows.
 */
export function processTimeZone(): string {
  const variable = process.env.TZ;
  if (latest === undefined || latest.variable !== variable) latest = { variable, name: findName() };
  return latest.name;
}

function findName(): string {
  const variable = process.env.TZ?.replace(/^:/, '') ?? '';
  const rules = `TZ=${variable}`;
  if (timeZoneNamed(rules) !== undefined) return rules;
  // Each host has its own default for missing dates, as in CET-1CEST. But EST5EDT is the name of a zone.
  if (hasSummerTime(rules) && timeZoneNamed(variable) === undefined) return rules;
  // `Date` ignores the summer time of a zone that is given as a file.
  if (variable.startsWith('/') && existsSync(variable))
    return (
      /\/zoneinfo\/(?:posix\/)?(.+)/.exec(realpathSync(variable))?.[1] ??
      zoneCopiedTo(variable) ??
      rules
    );
  const now = new Date();
  const seconds = -60 * now.getTimezoneOffset();
  const { timeZone = '' } = new Intl.DateTimeFormat().resolvedOptions();
  // For an unusual TZ, `Intl` has no name or a wrong one. UTC as an offset spares a node loading the zones.
  const isRegion = /^[A-Z]/.test(timeZone) && timeZone !== 'UTC';
  if (isRegion && timeZoneNamed(timeZone)?.(now.getTime()) === seconds) return timeZone;
  const hoursAndMinutes = new Date(Math.abs(seconds) * 1000).toISOString().slice(11, 16);
  return `GMT${seconds < 0 ? '-' : '+'}${hoursAndMinutes}`;
}

/** On many hosts, /etc/localtime is a copy of a zone's file and not a link to it. */
function zoneCopiedTo(file: string): string | undefined {
  try {
    const { size } = statSync(file);
    return readdirSync(ZONE_FILES, { recursive: true, encoding: 'utf8' }).find((name) => {
      const original = join(ZONE_FILES, name);
      if (statSync(original, { throwIfNoEntry: false })?.size !== size) return false;
      return timeZoneNamed(name) !== undefined && readFileSync(original).equals(readFileSync(file));
    });
  } catch {
    // The zone stays unknown, which fails only the statements that use it.
    return undefined;
  }
}
