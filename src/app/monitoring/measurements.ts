import { getHeapStatistics } from 'node:v8';
import { formatAddress, type LogRecord, parseAddress, VERSION } from '../../common/base/index.ts';
import {
  addHistograms,
  Latency,
  NO_LOCKS,
  type NodeMeasurements,
  type NodeProfile,
  type NodeReport,
  RecentEvents,
  SharedRequest,
  type WorkProgress,
} from '../../common/metrics/index.ts';
import {
  Credentials,
  parseFileKeys,
  residentBytes,
  systemClock,
} from '../../common/platform/index.ts';
import type { NodeEvent } from '../../core/node/index.ts';
import { wantedRoles } from '../members/wanted-roles.ts';
import { sharedSettingsOf, startFlagsOf } from '../node-options/flags.ts';
import type { NodeServerHandle } from '../node-server/node-server-handle.ts';
import type { StartOptions } from '../options.ts';

/** If the node takes longer than this to return its measurements, its state is reported as 'busy'. In ms. */
const ANSWER_MS = 500;
const NOTHING = new Latency().histogram();
/** Measurements of a node that has not answered yet. */
const UNKNOWN: Omit<NodeReport, 'at'> = {
  requests: {
    commits: NOTHING,
    reads: NOTHING,
    failures: {},
    waitingWriters: 0,
    concurrent: { open: 0, commits: 0, conflicts: 0, locks: NO_LOCKS },
  },
  timerDelay: NOTHING,
  memory: { pageBytes: 0, pageBytesFree: 0, pagesRead: 0, sqliteBytes: 0 },
  databases: [],
  slowStatements: [],
};

/** Collects the measurements of a node, on the thread that started it, from before its start until its end. */
export class Measurements {
  /** The facts about this node that it shares with other members. */
  profile: NodeProfile;
  readonly #events = new RecentEvents();
  #address: string;
  #reportRequest: SharedRequest<NodeReport> | undefined;
  #work: readonly WorkProgress[] = [];
  #hasStopped = false;
  #droppedLogMessages = 0;
  /** Measures what the application runs directly on its own thread, without a request to the node. */
  #own: NodeServerHandle['inProcess'] | undefined;

  constructor(options: StartOptions) {
    const certificate = options.tls && new Credentials(options.tls);
    const { encryptionKey, roles } = options;
    this.#address = options.address;
    this.profile = {
      version: VERSION,
      startedAt: Date.now(),
      certificateBeginsAt: certificate?.validFrom,
      certificateEndsAt: certificate?.validTo,
      encryptionKeyId: encryptionKey === undefined ? '' : parseFileKeys(encryptionKey)[0].id,
      startFlags: startFlagsOf(options),
      configuredBy: options.naming?.configuredBy,
      sharedSettings: sharedSettingsOf(options),
      wantedRoles: wantedRoles(roles),
      dashboard: dashboardOf(options),
    };
  }

  updateProfile(changes: Partial<NodeProfile>): void {
    this.profile = { ...this.profile, ...changes };
  }

  logged(record: LogRecord): void {
    this.#events.add(record);
  }

  logDropped(): void {
    this.#droppedLogMessages++;
  }

  recordEvent(event: NodeEvent): void {
    const add = (level: LogRecord['level'], message: string, fields: LogRecord['fields']): void =>
      this.#events.add({ level, message, fields, time: Date.now() });
    if (event.kind === 'snapshot') {
      const { index, bytes, ms } = event;
      const message = event.installed ? 'received a snapshot from the leader' : 'took a snapshot';
      add('info', message, { index, bytes, ms: Math.round(ms) });
    } else if (event.kind === 'work') this.#work = event.work;
    else if (event.kind === 'stopped') {
      this.#hasStopped = true;
      add('error', 'the node has stopped', { reason: event.reason });
    }
  }

  /** Starts taking measurements from the node. Call this once the node has started. */
  serve(node: NodeServerHandle): void {
    this.#address = node.address;
    this.#own = node.inProcess;
    this.#reportRequest = new SharedRequest(systemClock, ANSWER_MS, () => node.report());
  }

  /** Reports the state 'stopped' from now on. Call this when the application has closed the node. */
  closed(): void {
    this.#hasStopped = true;
  }

  async read(): Promise<NodeMeasurements> {
    const { value, isCurrent } = (await this.#reportRequest?.latest()) ?? {};
    const report = value ?? { at: Date.now(), ...UNKNOWN };
    const reads = addHistograms(report.requests.reads, this.#own?.reads.histogram() ?? NOTHING);
    const { concurrent } = report.requests;
    const open = concurrent.open + (this.#own?.openDrafts ?? 0);
    const heapBytes = getHeapStatistics().used_heap_size;
    const statements = this.#own?.statements.list(report.slowStatements) ?? report.slowStatements;
    const names = new Set(report.databases.map(({ name }) => name));
    return {
      ...report,
      startedAt: this.profile.startedAt,
      version: VERSION,
      address: this.#address,
      state: this.#state(isCurrent),
      work: this.#work,
      certificateEndsAt: this.profile.certificateEndsAt,
      encryptionKeyId: this.profile.encryptionKeyId,
      events: this.#events.list(),
      logged: this.#events.counts,
      droppedLogMessages: this.#droppedLogMessages,
      requests: { ...report.requests, reads, concurrent: { ...concurrent, open } },
      slowStatements: statements.filter(({ database }) => names.has(database)),
      memory: { residentBytes: residentBytes(), heapBytes, ...report.memory },
    };
  }

  #state(isCurrent: boolean | undefined): NodeMeasurements['state'] {
    if (this.#hasStopped) return 'stopped';
    if (isCurrent === undefined) return 'starting';
    return isCurrent ? 'running' : 'busy';
  }
}

/** Returns the dashboard's URL. If the port listens on all interfaces, the host of the node's address is used. */
function dashboardOf({ address, tls, http }: StartOptions): string | undefined {
  if (http === undefined || http.dashboard === 'off') return undefined;
  const { host, port } = parseAddress(http.address);
  const isEverywhere = host === '0.0.0.0' || host === '::';
  const authority = formatAddress(isEverywhere ? parseAddress(address).host : host, port);
  const url = http.url ?? `${tls === undefined ? 'http' : 'https'}://${authority}`;
  return `${url.replace(/\/+$/, '')}/dashboard/`;
}
