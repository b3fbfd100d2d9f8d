import { FAILOVER_PROBES } from './failover.ts';
import { FLAT_PROBES, SNAPSHOT_PROBE } from './flatness.ts';
import { GROWTH_PROBES } from './growth.ts';
import { IDLE_PROBES } from './idle.ts';
import { LOSS_PROBES } from './loss.ts';
import type { Probe } from './probe.ts';
import { SILENT_PROBES } from './silent-failures.ts';
import { START_PROBES } from './start.ts';

/**
 * All measurements that are not rates, in the order of the table. Those that leave a large database behind come last.
 */
export const ALL_PROBES: readonly Probe[] = [
  ...IDLE_PROBES,
  ...FLAT_PROBES,
  ...FAILOVER_PROBES,
  ...SILENT_PROBES,
  ...START_PROBES,
  ...GROWTH_PROBES,
  ...LOSS_PROBES,
  SNAPSHOT_PROBE,
];
