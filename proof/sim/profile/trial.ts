/** Faults that take a member out, although nobody is told. */
export const OUTAGES = [
  'hung-leader-disk',
  'hung-disk',
  'vanished-host',
  'unplugged-host',
  'one-way-host',
  'one-way-link',
  'split-followers',
  'narrow-link',
] as const;
export type Outage = (typeof OUTAGES)[number];

/** Delays that no other leader would avoid, or that are not worth an election. */
export const DELAYS = ['slow-disk', 'long-statement', 'all-disks-stall', 'all-pause'] as const;
export type Delay = (typeof DELAYS)[number];

export type Scenario =
  | { readonly kind: 'outages'; readonly outages: readonly Outage[] }
  | { readonly kind: 'delay'; readonly delay: Delay }
  | { readonly kind: 'rolling-restart' }
  | { readonly kind: 'drain'; readonly outage: Outage };

/** What a run of the profile `signals` does to its cluster. */
export interface Trial {
  readonly scenario: Scenario;
  readonly standBys: number;
  /** Members beyond the voters and stand-bys. They need role managers, from which they learn their role. */
  readonly spares: number;
  /** Whether role managers run, which replace a failed voter with a stand-by. */
  readonly managesRoles: boolean;
  /** Under full load, each instance begins a write as soon as its last one has ended. */
  readonly load: 'idle' | 'light' | 'full';
}

/** Draws one of the choices. */
export type Pick = <T>(...choices: readonly T[]) => T;

export function drawTrial(pick: Pick, spares: number): Trial {
  const outage: Scenario = { kind: 'outages', outages: [pick(...OUTAGES)] };
  return {
    scenario: pick<Scenario>(
      outage,
      outage,
      { kind: 'outages', outages: [pick(...OUTAGES), pick(...OUTAGES)] },
      { kind: 'delay', delay: pick(...DELAYS) },
      { kind: 'rolling-restart' },
    ),
    standBys: pick(0, 0, 1),
    spares,
    managesRoles: spares > 0 || pick(true, true, false),
    load: pick('idle', 'idle', 'light', 'light', 'full'),
  };
}

export function drawDrain(pick: Pick): Trial {
  const trial = drawTrial(pick, pick(0, 0, 0, 1));
  return { ...trial, scenario: { kind: 'drain', outage: pick(...OUTAGES) }, managesRoles: true };
}
