import { useState } from 'preact/hooks';
import type { ProfileReport } from '../common/metrics/public.ts';
import { Chart } from './chart.tsx';
import { COLORS, type Line } from './chart-options.ts';
import { ClusterMap, roleText, stateOf } from './cluster-map.tsx';
import { bytesText, durationText, numberText, timeText } from './format.ts';
import { healthOf } from './health.tsx';
import type { MemberSample, Sample } from './history.ts';
import { MemberActions } from './member-actions.tsx';
import { PageLink } from './page-link.tsx';
import type { ClusterReport, MemberReport } from './public.ts';
import { ReplicaTable } from './replica-table.tsx';
import { type Column, Table } from './table.tsx';
import type { ViewProps } from './view.ts';

/** The overview page: the cluster's health at a glance, then its members and charts of its load. */
export function ClusterView({ live, cluster }: ViewProps) {
  const [chosen, setChosen] = useState<string>();
  const { members, summary, node, backup, warnings = [] } = cluster;
  const isStale = live.failure !== undefined;
  const { kind, sign, title } = healthOf(cluster, isStale);
  const member = members.find(({ address }) => address === chosen);
  const unhealthy = members.filter(({ problem }) => problem !== undefined);
  const hindered = cluster.replicas?.filter(({ reason }) => reason !== '');
  return (
    <>
      <section class={`verdict ${kind}`} role="status">
        <span class="sign" aria-hidden="true">
          {sign}
        </span>
        <div>
          <h1>{title}</h1>
          <p>{isStale ? `Last known status, from ${timeText(cluster.at)}: ${summary}` : summary}</p>
          {cluster.isBlocked && (
            <a href="#/activity">Show the transaction and the waiting writes</a>
          )}
          {backup !== undefined && <p class="quiet">{backupText(backup, cluster)}</p>}
        </div>
      </section>
      {unhealthy.map(({ address, problem }) => (
        <p key={address} class="notice bad">
          <b>{address}</b> {problem}
        </p>
      ))}
      {hindered?.map(({ id, address, reason }) => (
        <p key={id} class="notice">
          <b>Replica {address}:</b> {reason}
        </p>
      ))}
      {warnings.map((warning) => (
        <p key={warning} class="notice">
          {warning}
        </p>
      ))}
      {node.work.map((work) => (
        <Progress key={work.task} work={work} />
      ))}
      <div class="overview">
        <section class="panel" aria-label="Members">
          <ClusterMap
            members={members}
            chosen={chosen}
            choose={(address) => setChosen(address === chosen ? undefined : address)}
          />
          {member !== undefined && (
            <MemberActions key={member.address} member={member} cluster={cluster} />
          )}
        </section>
        <Charts live={live} cluster={cluster} />
      </div>
      <section class="panel scrolls members">
        <Table
          columns={memberColumns(cluster.address)}
          rows={members}
          keyOf={(row) => row.address}
        />
      </section>
      <ReplicaTable cluster={cluster} />
    </>
  );
}

function backupText(
  { last, loggedTo }: NonNullable<ClusterReport['backup']>,
  { ok, databases }: ClusterReport,
): string {
  if (last === '') {
    return ok && databases.length === 0
      ? 'No backup yet, because the cluster has no databases'
      : 'No backup has been reported yet';
  }
  const log = loggedTo === undefined ? '' : `, with the log archived up to ${timeText(loggedTo)}`;
  return `Newest backup: ${last}${log}`;
}

function Progress({ work }: { readonly work: ClusterReport['node']['work'][number] }) {
  const { task, unit, done, total, remainingMs } = work;
  const text = unit === 'bytes' ? bytesText : numberText;
  return (
    <div class="notice work">
      <b>{task}</b>
      {total > 0 && <progress value={done} max={total} aria-label={task} />}
      <span>
        {text(done)}
        {total > 0 && ` of ${text(total)}`}
        {remainingMs !== undefined && `, about ${durationText(remainingMs)} left`}
      </span>
    </div>
  );
}

/** Returns short labels for the members: their hosts, or their ports if some share a host. */
function shortNames(members: readonly MemberReport[]): readonly string[] {
  if (members.length === 1) return [''];
  const hosts = members.map(({ address }) => address.replace(/:\d+$/, ''));
  const isEnough = new Set(hosts).size === hosts.length;
  return isEnough ? hosts : members.map(({ address }) => address.replace(/^.*:/, ':'));
}

type Measure<T> = (sample: T) => number | undefined;

function Charts({ live, cluster: { members } }: Omit<ViewProps, 'hash'>) {
  const { samples } = live.history;
  const x = samples.map(({ at }) => at);
  const names = shortNames(members);
  const line = (label: string, color: Line['color'], value: Measure<Sample>): Line => {
    return { label, color, values: samples.map(value) };
  };
  const ofEach = (value: Measure<MemberSample>): readonly Line[] =>
    COLORS.slice(0, members.length).map((color, at) =>
      line(names[at] ?? '', color, (sample) => {
        const member = sample.members.get(members[at]?.address ?? '');
        return member && value(member);
      }),
    );
  const counts = { x, text: numberText };
  const bytes = { x, text: bytesText, isBytes: true };
  return (
    <section class="charts" aria-label="The last 15 minutes">
      <Chart
        title="Commits per second"
        lines={[line('', 'accent', ({ commitsPerSecond }) => commitsPerSecond)]}
        {...counts}
      />
      <Chart
        title="Latency"
        hint="99th percentile. Writes are measured on the leader, and reads on this node"
        x={x}
        text={latencyText}
        lines={[
          line('write', 'accent', ({ commitMs }) => commitMs),
          line('read', 'second', ({ readMs }) => readMs),
        ]}
      />
      <Chart
        title="Replication lag"
        hint="Number of log entries by which each member is behind the leader"
        lines={ofEach(({ lag }) => lag)}
        {...counts}
      />
      <Chart
        title="Memory"
        hint="Resident memory of each member's process"
        lines={ofEach(({ residentBytes }) => residentBytes)}
        {...bytes}
      />
      <Chart
        title="Log size"
        hint="Disk space used by each member's Raft log and snapshots"
        lines={ofEach(({ logBytes }) => logBytes)}
        {...bytes}
      />
      <Chart title="Free disk" lines={ofEach(({ freeBytes }) => freeBytes)} {...bytes} />
    </section>
  );
}

function latencyText(ms: number): string {
  return ms === 0 ? '0' : durationText(ms);
}

/** Returns the columns of the table of members. `own` is the address of the node that serves this page. */
function memberColumns(own: string): readonly Column<MemberReport>[] {
  const name = (member: MemberReport) => (
    <>
      <span class={`dot ${stateOf(member)}`} /> <code>{member.address}</code>{' '}
      {member.reachedThrough !== undefined && (
        <span class="quiet">via {member.reachedThrough} </span>
      )}
      {member.address !== own && <PageLink member={member} />}
    </>
  );
  return [
    ['Member', name],
    ['Role', roleText],
    ['Lag', lagText, 'number'],
    ['Term', ({ term }) => numberText(term), 'number'],
    ['Applied', ({ applied }) => numberText(applied), 'number'],
    ['Log', ({ logBytes }) => bytesText(logBytes), 'number'],
    ['Free disk', ({ profile }) => bytesText(profile?.freeBytes), 'number'],
    ['Data in memory', ({ profile }) => profile && memoryText(profile), 'number wraps'],
    ['Version', ({ profile }) => profile?.version],
    ['Uptime', ({ profile }) => profile && durationText(profile.at - profile.startedAt), 'number'],
    ['Encryption', ({ profile }) => profile && encryptionText(profile), 'key'],
    ['Certificate expires', ({ profile }) => profile && certificateText(profile)],
    ['Clock', ({ profile, clockMs }) => profile && clockText(clockMs), 'number wraps'],
  ];
}

function lagText({ answers, heardByLeader, lag }: MemberReport): string {
  return answers || heardByLeader ? numberText(lag) : 'unreachable';
}

function memoryText({ dataBytes, dataBytesInMemory }: ProfileReport): string {
  return [dataBytesInMemory, dataBytes].map(unbroken).join(' of ');
}

function unbroken(bytes: number | undefined): string {
  return bytesText(bytes).replace(' ', '\u00a0');
}

function encryptionText({ encryptionKeyId }: ProfileReport): string {
  if (encryptionKeyId === undefined) return '';
  return encryptionKeyId === '' ? 'none' : `key ${encryptionKeyId}`;
}

function certificateText({ certificateEndsAt }: ProfileReport): string {
  return certificateEndsAt === undefined
    ? 'none'
    : new Date(certificateEndsAt).toLocaleDateString();
}

/** A member's clock is shown as "in sync" if it is this close to the serving node's, since latency may explain that. */
const CLOCK_MS = 2_000;

function clockText(aheadMs = 0): string {
  if (Math.abs(aheadMs) < CLOCK_MS) return 'in sync';
  return `${durationText(Math.abs(aheadMs))} ${aheadMs > 0 ? 'ahead' : 'behind'}`;
}
