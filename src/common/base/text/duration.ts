const UNITS_MS: Readonly<Record<string, number>> = {
  ms: 1,
  s: 1_000,
  m: 60_000,
  h: 3_600_000,
  d: 86_400_000,
};

/** Parses a duration such as `500ms`, `1.5s`, `30m` or `7d`; undefined unless it is a whole number of milliseconds. */
export function durationMs(text: string): number | undefined {
  const [, whole, fraction = '', unit] = /^(\d+)(?:\.(\d+))?(ms|[smhd])$/.exec(text) ?? [];
  if (unit === undefined) return undefined;
  // Divide last, because 1.1 * 1000 is not exactly 1100 in floating point.
  const ms = (Number(whole + fraction) * UNITS_MS[unit]) / 10 ** fraction.length;
  return Number.isInteger(ms) ? ms : undefined;
}

/** Whether a value is a duration in seconds or a larger unit, such as `30d`, and is not zero. */
export function isPeriod(value: unknown): value is `${number}${'s' | 'm' | 'h' | 'd'}` {
  return typeof value === 'string' && !value.endsWith('ms') && (durationMs(value) ?? 0) > 0;
}

/** The inverse of `durationMs`. Uses the largest unit that gives a whole number, such as `1h` or `90m`. */
export function durationText(ms: number): string {
  const [unit, unitMs] = Object.entries(UNITS_MS).findLast(([, each]) => ms % each === 0) ?? [
    'ms',
    1,
  ];
  return `${ms / unitMs}${unit}`;
}

const UNITS = [
  ['days', 86_400_000],
  ['hours', 3_600_000],
  ['min', 60_000],
] as const;

/** Formats a duration coarsely, as "3 hours". Omits seconds, so that a repeated log message keeps its text. */
export function roughDuration(ms: number): string {
  if (ms < 60_000) return 'less than a minute';
  const [unit, unitMs] = UNITS.find(([, each]) => ms >= 2 * each) ?? UNITS[2];
  return `${Math.floor(ms / unitMs)} ${unit}`;
}
