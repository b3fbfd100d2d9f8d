import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import type { Settings } from '../../../test/support/launch/settings.js';
import { buildCNode } from './c-node.ts';
import { Fleet } from './fleet.ts';
import { Machine, type MachineStyle } from './machine.ts';
import { canMount } from './small-disk.ts';

/** Below the ports that the system uses for outgoing connections. */
const PORT_FIRST = 20_000;
const PORTS = 10_000;

/** What a stage is made of. */
export interface StageOptions {
  readonly nodes: number;
  readonly cNodes: number;
  readonly settings: Settings;
  /** Whether the nodes are embedded in applications that run pipelined transactions. */
  readonly pipelinedClients?: boolean;
  /**
   * 'manual' is also possible if all nodes are of one kind. Then each is a voter, and only the harness changes roles.
   */
  readonly roles: 'auto' | 'manual';
  /** Size of small disks; undefined: the disk of this machine. */
  readonly diskMegabytes: number | undefined;
  /** Whether the disks can be made slow, or hang. Needs gcc. */
  readonly hasStallingDisks?: boolean;
  /** Whether the nodes make scheduled backups. */
  readonly hasBackups?: boolean;
  readonly electionTimeoutMs?: number;
}

function buildCNodeOrLeave(root: string): string {
  try {
    return buildCNode(root);
  } catch (error) {
    rmSync(root, { recursive: true, force: true });
    throw error;
  }
}

/** A cluster in a folder of its own, with the findings of its processes. Everything is removed at the end. */
export class Stage {
  static readonly #open = new Set<Stage>();
  readonly root: string;
  readonly fleet: Fleet;
  readonly findings: string[] = [];
  /** Defects of C nodes that would be findings for Quorate nodes. */
  readonly excused: string[] = [];

  private constructor(
    root: string,
    fleet: (tell: Pick<MachineStyle, 'report' | 'excuse'>) => Fleet,
  ) {
    this.root = root;
    this.fleet = fleet({
      report: (finding) => this.findings.push(finding),
      excuse: (finding) => this.excused.push(finding),
    });
    Stage.#open.add(this);
  }

  /** Returns the machines, not started yet. Throws if a C node is wanted and cannot be built. */
  static make(options: StageOptions): Stage {
    const root = mkdtempSync(join(tmpdir(), 'quorate-chaos-'));
    const electionTimeoutMs = options.electionTimeoutMs ?? (options.cNodes > 0 ? 1_500 : 800);
    const cProgram = options.cNodes > 0 ? buildCNodeOrLeave(root) : undefined;
    const style: Omit<MachineStyle, 'report' | 'excuse'> = {
      root,
      port: PORT_FIRST + (process.pid % PORTS),
      settings: options.settings,
      isEmbedded: options.pipelinedClients === true,
      roles: options.cNodes > 0 ? 'manual' : options.roles,
      cProgram,
      diskMegabytes: canMount() ? options.diskMegabytes : undefined,
      hasStallingDisks: options.hasStallingDisks === true,
      backups: options.hasBackups === true ? join(root, 'backups') : undefined,
      electionTimeoutMs,
      heartbeatMs: 100,
    };
    return new Stage(root, (tell) => {
      const whole = { ...style, ...tell };
      const machines = Array.from({ length: options.nodes }, (_, i) => {
        const kind = i >= options.nodes - options.cNodes ? 'c' : 'quorate';
        return new Machine(i + 1, kind, whole);
      });
      return new Fleet(machines, whole);
    });
  }

  /** Ends processes, mounts and proxies. `keep`: data and logs stay. */
  async close(keep: boolean): Promise<void> {
    await this.fleet.admin.close();
    this.destroy(keep);
  }

  /** Does the same at once. */
  destroy(keep: boolean): void {
    Stage.#open.delete(this);
    this.fleet.destroy(keep);
    if (!keep) rmSync(this.root, { recursive: true, force: true, maxRetries: 3 });
  }

  /** Called when the program is interrupted. */
  static destroyAll(): void {
    for (const stage of Stage.#open) stage.destroy(false);
  }
}
