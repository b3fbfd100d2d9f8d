import { THRESHOLDS, type ThresholdName } from '../../../src/common/base/index.ts';
import { type Swarm, THRESHOLD_NAMES } from '../profile/swarm.ts';

/** Gives the thresholds of this thread these values, and all others their usual ones. Counting begins anew. */
export function setThresholds(values: Swarm['thresholds'] = {}): void {
  for (const name of THRESHOLD_NAMES) {
    const threshold = THRESHOLDS[name];
    threshold.value = values[name] ?? threshold.usual;
    threshold.crossings = 0;
  }
}

export function crossedThresholds(): ThresholdName[] {
  return THRESHOLD_NAMES.filter((name) => THRESHOLDS[name].crossings > 0);
}
