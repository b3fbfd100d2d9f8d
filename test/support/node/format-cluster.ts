import { expect } from 'vitest';
import { must, type NodeId } from '../../../src/common/base/index.ts';
import { findLog } from '../../../src/core/log/index.ts';
import { Cluster } from './cluster.ts';

/** A cluster with SQLite and the table `t`, whose logs a test can read. */
export class FormatCluster extends Cluster {
  override sql = true;
  override readsHere = true;

  async form(): Promise<void> {
    await this.three();
    await this.write('create table t (v)');
  }

  /** Writes through the leader, and lets the followers apply it. */
  async write(sql = 'insert into t values (1)'): Promise<void> {
    await this.when(() => this.leader() !== undefined);
    const { result } = await this.execute(must(this.leader()).status().id, sql);
    expect(result).toMatchObject({ kind: 'done' });
    await this.run(50);
  }

  async restart(id: NodeId): Promise<void> {
    await this.crash(id);
    await this.start(id, 'resume');
    await this.run(500);
  }

  /** All commands in a node's directory. */
  async commands(id: NodeId): Promise<Uint8Array[]> {
    const { entries } = await this.until(findLog(this.process(id).disk.mount()));
    return entries.filter(({ type }) => type === 'command').map(({ data }) => data);
  }

  /** Writes, and returns the entry. */
  async written(sql?: string): Promise<Uint8Array> {
    await this.write(sql);
    return must((await this.commands(must(this.leader()).status().id)).at(-1));
  }

  /** The page of `t` in a node's memory. */
  page(id: NodeId): Uint8Array {
    const { memory, published } = must(this.process(id).directory?.find('main'));
    return must(memory.pageIn(published.root, 2));
  }

  async agree(): Promise<void> {
    const ids = [...this.processes.keys()];
    const isLevel = (id: NodeId): boolean =>
      this.node(id).status().applied === this.leader()?.status().lastIndex;
    await this.when(() => ids.every(isLevel));
    for (const id of ids) expect(Buffer.compare(this.page(id), this.page(1n))).toBe(0);
    this.expectNoneStopped();
  }
}
