import type { ClusterReport } from './public.ts';

const HEALTH = {
  good: { kind: 'good', sign: '✓', title: 'Healthy' },
  degraded: { kind: 'degraded', sign: '!', title: 'Needs attention' },
  outage: { kind: 'outage', sign: '✕', title: 'Outage' },
  unknown: { kind: 'unknown', sign: '?', title: 'Status unknown' },
} as const;

export type Health = (typeof HEALTH)[keyof typeof HEALTH];

/** Tells a cluster that cannot be written to from one that has a problem but works. `isStale`: the last poll failed. */
export function healthOf({ ok, writes, isUnknown }: ClusterReport, isStale: boolean): Health {
  if (isStale || isUnknown) return HEALTH.unknown;
  if (writes === false) return HEALTH.outage;
  return ok ? HEALTH.good : HEALTH.degraded;
}

/** Shows a problem of the cluster above the views other than the overview, which has the details. */
export function HealthBanner({ cluster }: { readonly cluster: ClusterReport }) {
  const { kind, title } = healthOf(cluster, false);
  if (kind === 'good') return null;
  return (
    <p class={`notice ${kind}`} role="status">
      <b>{title}:</b> {cluster.summary}. <a href="#/cluster">Details</a>
    </p>
  );
}
