import type { ClusterReport, MemberReport, PastMeasurements } from './public.ts';

/** Time span of the charts: 15 minutes. */
const SHOWN_MS = 900_000;

export interface MemberSample {
  readonly residentBytes?: number | undefined;
  readonly logBytes?: number | undefined;
  readonly freeBytes?: number | undefined;
  readonly lag?: number | undefined;
}

/** Values of the charts at one moment; undefined = unknown. */
export interface Sample {
  readonly at: number;
  readonly commitsPerSecond: number | undefined;
  /** 99th percentile of the commit latency, in ms. */
  readonly commitMs: number | undefined;
  readonly readMs: number | undefined;
  /** Chart values (memory, disk, lag) of each cluster member, keyed by the member's address. */
  readonly members: ReadonlyMap<string, MemberSample>;
}

/** A node's cumulative counters at one moment. Rates and latencies are computed from two such readings. */
type Counted = Pick<PastMeasurements, 'at' | 'startedAt' | 'commits' | 'reads' | 'leads'>;

/** The charts' data for the last minutes: samples that the node stored before the page opened, then polled ones. */
export class History {
  readonly samples: readonly Sample[];
  readonly #measured: Counted | undefined;
  readonly #report: ClusterReport | undefined;

  private constructor(samples: readonly Sample[], measured?: Counted, report?: ClusterReport) {
    this.samples = samples;
    this.#measured = measured;
    this.#report = report;
  }

  /** Builds the charts' history from the metrics that the node at address `own` has stored, which cover only itself. */
  static of(past: readonly PastMeasurements[], own: string): History {
    const samples = past.map((now, at) => {
      return { ...sampleOf(past[at - 1], now), members: new Map([[own, now]]) };
    });
    return new History(samples, past.at(-1));
  }

  with(report: ClusterReport): History {
    const { at, startedAt, requests, raft } = report.node;
    const { commits: written, reads } = requests;
    const now = { at, startedAt, commits: written, reads, leads: raft?.role === 'leader' };
    const sample = sampleOf(this.#measured, now);
    const commits = commitsOfAll(this.#report, report) ?? sample.commitsPerSecond;
    const commitMs = latencyOfLeader(this.#report, report) ?? sample.commitMs;
    const recent = this.samples.filter((each) => each.at > at - SHOWN_MS && each.at < at);
    const members = new Map(
      report.members.map(({ address, profile, ...member }) => [address, { ...profile, ...member }]),
    );
    const whole = { ...sample, commitsPerSecond: commits, commitMs, members };
    return new History([...recent, whole], now, report);
  }
}

function sampleOf(before: Counted | undefined, now: Counted): Omit<Sample, 'members'> {
  const { at } = now;
  // A restart resets the node's counters, so compare only samples from the same process.
  const known = before?.startedAt === now.startedAt && before.at < at ? before : undefined;
  const leads = known?.leads === true && now.leads;
  const commits = now.commits.count - (known?.commits.count ?? 0);
  return {
    at,
    commitsPerSecond: known && leads ? (commits * 1_000) / (at - known.at) : undefined,
    commitMs: percentile(known?.commits, now.commits),
    readMs: percentile(known?.reads, now.reads),
  };
}

/**
 * Returns the cluster's commits per second: the sum of all members' rates, since a member counts commits only while it
 * leads. Each rate uses the member's own timestamps, because a member that answered late has counted for longer.
 */
function commitsOfAll(before: ClusterReport | undefined, now: ClusterReport): number | undefined {
  if (before === undefined) return undefined;
  let rate: number | undefined;
  for (const member of now.members) {
    const { transactions, profile } = member;
    const { transactions: earlier, profile: old } = sameStart(before, member) ?? {};
    if (transactions === undefined || earlier === undefined) continue;
    const ms = (profile?.at ?? now.at) - (old?.at ?? before.at);
    if (ms > 0) rate = (rate ?? 0) + (Math.max(0, transactions - earlier) * 1_000) / ms;
  }
  return rate;
}

/** Returns the leader's commit latency. Only the leader runs writes, whichever node serves the page. */
function latencyOfLeader(
  before: ClusterReport | undefined,
  now: ClusterReport,
): number | undefined {
  const leader = now.members.find((member) => member.leader);
  if (before === undefined || leader?.profile === undefined) return undefined;
  return percentile(sameStart(before, leader)?.profile?.commits, leader.profile.commits);
}

/** Finds a member in the previous cluster report; undefined if it has restarted since, which resets its counters. */
function sameStart(before: ClusterReport, { address, profile }: MemberReport) {
  return before.members.find(
    (member) => member.address === address && member.profile?.startedAt === profile?.startedAt,
  );
}

type Histogram = PastMeasurements['commits'];

/** Returns the 99th percentile of the latencies recorded between two readings of a histogram, by interpolation. */
function percentile(before: Histogram | undefined, now: Histogram): number | undefined {
  if (before === undefined) return undefined;
  const counts = now.counts.map((count, at) => count - (before.counts[at] ?? 0));
  const wanted = (now.count - before.count) * 0.99;
  if (wanted <= 0) return undefined;
  let passed = 0;
  for (const [at, count] of counts.entries()) {
    const low = now.boundsMs[at - 1] ?? 0;
    const high = now.boundsMs[at] ?? low;
    if (count > 0 && passed + count >= wanted) {
      return low + ((wanted - passed) / count) * (high - low);
    }
    passed += count;
  }
  return undefined;
}
