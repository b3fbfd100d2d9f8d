const UNITS_MS: Readonly<Record<string, number>> = {
  s: 1_000,
  m: 60_000,
  h: 3_600_000,
  d: 86_400_000,
};

/** Returns the milliseconds of a duration such as `90s`, `30m`, `1h` or `7d`; undefined for other texts. */
export function durationMs(text: string): number | undefined {
  const [, count, unit] = /^([1-9]\d*)([smhd])$/.exec(text) ?? [];
  return unit === undefined ? undefined : Number(count) * UNITS_MS[unit];
}

const UNITS = [
  ['days', 86_400_000],
  ['hours', 3_600_000],
  ['min', 60_000],
] as const;

/** Formats a duration coarsely, as "3 hours". Omits seconds, so that a repeated log message keeps its text. */
export function roughDuration(ms: number): string {
  if (ms < 60_000) return 'some seconds';
  const [unit, unitMs] = UNITS.find(([, each]) => ms >= 2 * each) ?? UNITS[2];
  return `${Math.floor(ms / unitMs)} ${unit}`;
}
