import {
  type BackupContext,
  type BackupPlatform,
  type BackupSchedule,
  BackupTask,
  prepareFinalArchive,
  S3Client,
  S3Storage,
  type Staging,
} from '../../../src/backups/index.ts';
import { createClient } from '../../../src/client/index.ts';
import { type BackupReport, type Disk, must } from '../../../src/common/base/index.ts';
import { MemoryDisk } from '../../../src/common/platform/index.ts';
import { ProcessClock } from '../twins/scheduler.ts';
import type { SimulatedProcess, StartedNode } from '../world/process.ts';
import type { SimulatedBucket } from './bucket.ts';
import type { BackupTools } from './tools.ts';

/** So small that most databases are uploaded in parts. */
const PART_BYTES = 20 * 1024;

/** The intervals of `everyMs: 'auto'`, for runs that last minutes. */
export const AUTO_INTERVALS = { shortestMs: 10_000, longestMs: 40_000 } as const;

/** What all members of a run share. */
export interface BackupSetting {
  readonly schedule: BackupSchedule;
  readonly bucket: SimulatedBucket;
  readonly tools: BackupTools;
  readonly servers: readonly string[];
  /** Time that making and checking the copies of a backup takes. */
  readonly checkMs: number;
}

/** A machine whose node runs the scheduled backups, as after `quorate start --backup-to s3://…`. */
export class BackupMember {
  readonly machine: SimulatedProcess;
  /** Its directories for backups that are being made. They outlive the process. */
  readonly staged = new Map<string, Disk>();
  /** Until when the process is frozen. */
  pausedUntil = 0;
  readonly #setting: BackupSetting;
  #directories = 0;
  #running: { readonly task: BackupTask; readonly finalContext: () => BackupContext } | undefined;

  constructor(machine: SimulatedProcess, setting: BackupSetting) {
    this.machine = machine;
    this.#setting = setting;
    machine.onStarted = (started) => this.#start(started);
  }

  /** What its status says; undefined = it is down. */
  get report(): BackupReport | undefined {
    return this.machine.node?.program.backup;
  }

  /** Does what a graceful stop does for the backups, and resolves to its warnings. The caller then ends the process. */
  async close(): Promise<readonly string[]> {
    const { task, finalContext } = must(this.#running);
    const warnings: string[] = [];
    await task.close();
    const finish = await prepareFinalArchive({
      ...finalContext(),
      log: (level, message) => level === 'warn' && warnings.push(message),
    });
    await finish();
    // Unlike a kill, this waits until the node has recorded its last upload.
    await must(this.machine.node).stop();
    return warnings;
  }

  #start(started: StartedNode): void {
    const { node, clock, random, log } = started;
    const { schedule, bucket, servers } = this.#setting;
    const { id, address } = this.machine;
    if (!(clock instanceof ProcessClock)) throw new Error('a process has a clock of its own');
    const transport = bucket.transport(address, clock);
    const s3 = { bucket: 'bucket', prefix: '', transport, clock, random, partBytes: PART_BYTES };
    const context: BackupContext = {
      schedule,
      autoIntervals: AUTO_INTERVALS,
      storage: new S3Storage(schedule, new S3Client(s3), this.#staging(clock)),
      platform: this.#platform(clock),
      client: createClient({ ...started, servers }),
      log,
      node: {
        id,
        address,
        status: async () => node.status(),
        report: () => node.report(),
        logEvidence: (upTo) => node.logEvidence(upTo),
        recordArchived: (upload) => node.recordArchived(upload),
        readLog: async (after) => {
          const piece = await node.readLog(after);
          // Writes and deletions come between the beginning of a backup's log and its copies (BASE).
          if (after === undefined) await this.#halfOfWork(clock);
          return piece;
        },
        updateReport: (report) => {
          node.program = { ...node.program, ...report };
        },
      },
    };
    const finalContext = (): BackupContext => ({
      ...context,
      storage: new S3Storage(schedule, new S3Client({ ...s3, attempts: 1 }), this.#staging(clock)),
      client: createClient({ ...started, servers }),
    });
    this.#running = { task: new BackupTask(context), finalContext };
  }

  #halfOfWork(clock: ProcessClock): Promise<void> {
    return new Promise((resolve) => clock.after(this.#setting.checkMs / 2, resolve));
  }

  #staging(clock: ProcessClock): Staging {
    return {
      create: async (prefix) => {
        const path = `${prefix}${this.#directories++}.`;
        if (clock.alive) this.staged.set(path, new MemoryDisk());
        return path;
      },
      open: async (path) => must(this.staged.get(path)),
      remove: async (prefix) => {
        for (const path of this.staged.keys())
          if (clock.alive && path.startsWith(prefix)) this.staged.delete(path);
      },
    };
  }

  #platform(clock: ProcessClock): BackupPlatform {
    const { tools } = this.#setting;
    const open = async (path: string): Promise<Disk> => must(this.staged.get(path));
    return {
      clock,
      open,
      gzip: async (bytes) => tools.gzip(bytes),
      gunzip: async (bytes) => tools.gunzip(bytes),
      requireFreeSpace: () => Promise.resolve(),
      writeLog: async (path, name, bytes) => {
        const file = await (await open(path)).open(name, 'create');
        await file.write(0, [bytes]);
      },
      check: async (path, names) => {
        await this.#halfOfWork(clock);
        const disk = await open(path);
        const sizes = new Map((await disk.list()).map(({ name, sizeBytes }) => [name, sizeBytes]));
        const checking = names.map(async (name) => {
          const content = new Uint8Array(must(sizes.get(name)));
          await (await disk.open(name, 'read')).read(0, content);
          return { bytes: content.length, sha256: tools.sha256(content), problem: undefined };
        });
        return await Promise.all(checking);
      },
    };
  }
}
