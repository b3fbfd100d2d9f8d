import process from 'node:process';
import { timeZoneNamed } from '../base/index.ts';

let latest: { readonly variable: string | undefined; readonly name: string } | undefined;

/** Returns the zone that a SQLite driver would use, as `timeZoneNamed` takes it. Programs may set TZ at any time. */
export function processTimeZone(): string {
  const variable = process.env.TZ;
  if (latest === undefined || latest.variable !== variable) latest = { variable, name: findName() };
  return latest.name;
}

function findName(): string {
  const rules = `TZ=${process.env.TZ ?? ''}`;
  if (timeZoneNamed(rules) !== undefined) return rules;
  const now = new Date();
  const seconds = -60 * now.getTimezoneOffset();
  const { timeZone = '' } = new Intl.DateTimeFormat().resolvedOptions();
  // For an unusual TZ, `Intl` has no name or a wrong one. UTC as an offset spares a node loading `Intl`.
  const isRegion = /^[A-Z]/.test(timeZone) && timeZone !== 'UTC';
  if (isRegion && timeZoneNamed(timeZone)?.(now.getTime()) === seconds) return timeZone;
  const hoursAndMinutes = new Date(Math.abs(seconds) * 1000).toISOString().slice(11, 16);
  return `GMT${seconds < 0 ? '-' : '+'}${hoursAndMinutes}`;
}
