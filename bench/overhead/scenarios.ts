import { DELIVERIES, TENANTS } from './listeners.ts';
import type { Scenario } from './scenario.ts';
import { BULK_INSERT, DRIVER_RESULT, FULL_TEXT, RESULT } from './statements.ts';

export const SCENARIOS: readonly Scenario[] = [
  TENANTS,
  DELIVERIES,
  BULK_INSERT,
  FULL_TEXT,
  RESULT,
  DRIVER_RESULT,
];
