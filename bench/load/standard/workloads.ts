import type { Dialect } from './driver.ts';
import { northwindViolations } from './northwind.ts';
import { northwindStatements } from './northwind-tables.ts';
import { tpccViolations } from './tpcc-conditions.ts';
import { TPCC_SIZE, tpccStatements } from './tpcc-tables.ts';

export type StandardWork = 'northwind' | 'tpcc';

interface Workload {
  /** Returns the statements that create and fill its tables. */
  statements(dialect: Dialect): string[];
  /** Returns queries that must find no row after this many acknowledged writes, by the name of their condition. */
  violations(acknowledged: number): Record<string, string>;
}

/** The workloads that others designed. */
export const STANDARD: Readonly<Record<StandardWork, Workload>> = {
  northwind: { statements: northwindStatements, violations: northwindViolations },
  tpcc: {
    statements: (dialect) => tpccStatements(dialect, TPCC_SIZE),
    violations: (acknowledged) => tpccViolations(TPCC_SIZE, acknowledged),
  },
};

export function isStandardWork(work: string): work is StandardWork {
  return Object.hasOwn(STANDARD, work);
}
