import { fromTemporal, isDate } from '../base/index.ts';

/**
 * Writes a `Date` or an Instant as TypeORM stores it in entities, `2026-12-20 09:00:00.000`, so that the two can be compared.
 * TypeORM passes it on unconverted from `query()` and from lists such as `IN (:...dates)`. The client refuses an invalid one.
 */
export function typeormValue(given: unknown): unknown {
  const value = fromTemporal(given);
  if (!isDate(value) || Number.isNaN(value.getTime())) return value;
  return value.toISOString().replace('T', ' ').replace('Z', '');
}
