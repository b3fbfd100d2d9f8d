import type { Fault } from './fault.ts';
import { leave, replace, role, transfer } from './member-faults.ts';
import { halfOpen, partition, reset, slow } from './network-faults.ts';
import { outgrow } from './outgrow.ts';
import { fillDisk, freeze, kill, terminate } from './process-faults.ts';

/**
 * Faults by name. Faults of one group happen one after another; the groups overlap, so a process may be killed while a
 * link is cut. Faults that take away a disk or a vote are in one group, so that never two machines lack theirs, which
 * no cluster of three survives.
 */
export const FAULT_GROUPS: Readonly<Record<string, Readonly<Record<string, Fault>>>> = {
  machines: {
    kill,
    pause: freeze,
    terminate,
    'half-open': halfOpen,
    disk: fillDisk,
    outgrow,
    replace,
    leave,
    role,
  },
  network: { partition, slow, reset },
  leadership: { transfer },
};

/** Short names for several faults. */
const SETS: Readonly<Record<string, readonly string[]>> = {
  member: ['replace', 'leave', 'role'],
};

export const FAULT_NAMES: readonly string[] = [
  ...Object.values(FAULT_GROUPS).flatMap((group) => Object.keys(group)),
  ...Object.keys(SETS),
];

/** Returns the faults in a list with commas; 'none' alone is no fault. Throws for an unknown name. */
export function chooseFaults(list: string): ReadonlySet<string> {
  const chosen = new Set<string>();
  if (list === 'none') return chosen;
  for (const name of list.split(',').map((text) => text.trim())) {
    if (!FAULT_NAMES.includes(name)) {
      throw new Error(`there is no fault "${name}"; there are ${FAULT_NAMES.join(', ')}`);
    }
    for (const member of SETS[name] ?? [name]) chosen.add(member);
  }
  return chosen;
}
