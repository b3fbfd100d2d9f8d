import { cpSync, lstatSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, test, vi } from 'vitest';
import { ONE_BACKUP } from '../../../test/support/backup-interval.ts';
import { freePort } from '../../../test/support/processes/processes.ts';
import { directoryForFile } from '../../../test/support/temporary-directory.ts';
import type { QuorateNode } from '../../app/options.ts';
import { startNode } from '../../app/start-node.ts';
import { purgeDatabase } from '../../client/index.ts';
import type { DatabaseRestoreOptions } from '../../client/public.ts';
import { type BackupReport, must, parseBackupName } from '../../common/base/index.ts';
import { withRestoreSource } from '../restore/restore-source.ts';
import { timeOfBackup } from '../storage/manifest.ts';

vi.setConfig({ testTimeout: 180_000 });

const root = directoryForFile('history');
const hosts: Host[] = [];

afterAll(() => Promise.all(hosts.map((host) => host.stop())));

interface Start {
  readonly backups?: 'with log' | 'without log' | 'none';
  readonly everyMs?: number;
  readonly raftLogFormat?: 1 | 2;
}

/** A lone node, whose disk can be reverted. */
class Host {
  readonly #dir = join(root, `data-${hosts.length}`);
  readonly to = `${this.#dir}-backups`;
  #address: string | undefined;
  #node: QuorateNode | undefined;

  constructor() {
    hosts.push(this);
  }

  get node(): QuorateNode {
    return must(this.#node);
  }

  async start({
    backups = 'with log',
    everyMs = ONE_BACKUP.everyMs,
    ...rest
  }: Start = {}): Promise<void> {
    await this.stop();
    this.#address ??= `127.0.0.1:${await freePort()}`;
    const backup = { everyMs, to: this.to, log: backups === 'with log' };
    const place = { dir: this.#dir, address: this.#address };
    this.#node = await startNode({ ...place, ...rest, ...(backups !== 'none' && { backup }) });
    await this.node.database('app').execute('create table if not exists t (v)');
  }

  async stop(): Promise<void> {
    await this.#node?.close();
    this.#node = undefined;
  }

  async snapshot(): Promise<void> {
    await this.stop();
    const filter = (path: string): boolean => !lstatSync(path).isSocket();
    cpSync(this.#dir, `${this.#dir}-snapshot`, { recursive: true, filter });
  }

  async revert(): Promise<void> {
    await this.stop();
    rmSync(this.#dir, { recursive: true });
    cpSync(`${this.#dir}-snapshot`, this.#dir, { recursive: true });
  }

  /** Returns the index of the last write. */
  async write(value: string, count = 1): Promise<number> {
    const { index } = await this.node.database('app').execute('insert into t values (?)', [value]);
    return count === 1 ? index : await this.write(value, count - 1);
  }

  /** Removes the whole log, by a purge. */
  async compact(): Promise<void> {
    await this.node.database('gone').execute('create table t (v)');
    await purgeDatabase(this.node.database('gone'), this.node.cluster);
  }

  /** Waits for a report, and returns the name of its line. */
  async until(isReached: (report: BackupReport) => boolean): Promise<string> {
    const look = async (): Promise<string | undefined> => {
      const { backup } = await this.node.status();
      return backup && isReached(backup) ? parseBackupName(backup.last)?.cluster : undefined;
    };
    return await vi.waitUntil(look, { timeout: 60_000, interval: 200 });
  }

  archived(): Promise<string> {
    const now = Date.now();
    return this.until(({ loggedTo = 0 }) => loggedTo > now);
  }

  /** Returns the distinct values that a restore has. */
  async restored(options: DatabaseRestoreOptions = {}): Promise<string> {
    await this.node.database('app').restore(this.to, { ...options, as: 'copy', replace: true });
    const { rows } = await this.node.database('copy').execute('select distinct v from t');
    return rows.map(({ v }) => v).join();
  }

  buildAt(index: number, cluster?: string): Promise<void> {
    return withRestoreSource(this.to, { at: { index }, cluster, only: ['app'] }, () =>
      Promise.resolve(),
    );
  }
}

const isSecondLine = ({ last }: BackupReport): boolean => last.endsWith('line2');

/** Returns a stopped host that has the value 'kept', while its archive also has 'undone'. */
async function revertedHost(): Promise<{ host: Host; cluster: string }> {
  const host = new Host();
  await host.start();
  await host.write('kept');
  const name = await host.archived();
  await host.snapshot();
  await host.start();
  await host.write('undone', 20);
  await host.archived();
  await host.revert();
  return { host, cluster: `${name}line1` };
}

test.concurrent('a reverted node that has compacted its log begins a new line (LINE)', async () => {
  const { host, cluster } = await revertedHost();
  await host.start({ backups: 'none' });
  const index = await host.write('new', 10);
  await host.write('new', 40);
  await host.compact();
  await host.start();
  await host.until(isSecondLine);
  await expect(host.buildAt(index)).rejects.toThrow('the current line begins after');
  expect(await host.restored()).toBe('kept,new');
  expect(await host.restored({ cluster })).toBe('kept,undone');
});

test.concurrent('abandoned rows are restored only on request, also right after the start (LINE)', async () => {
  const { host, cluster } = await revertedHost();
  await host.start();
  expect(await host.restored().catch(String)).toMatch(/^kept$|was reverted/);
  await host.until(isSecondLine);
  expect(await host.restored()).toBe('kept');
  await expect(host.buildAt(1_000, cluster)).rejects.toThrow('was abandoned there');
  const refusal = await host.restored({ cluster, at: new Date() }).catch(String);
  const [, end] = must(/was abandoned.*--at (\S+)$/.exec(refusal) ?? undefined);
  expect(await host.restored({ cluster, at: new Date(end) })).toBe('kept,undone');
});

test.concurrent.each(['purge', 'downgrade'])('a restart with a %s leaves no gap', async (cause) => {
  const host = new Host();
  await host.start();
  await host.write('before');
  const line = await host.archived();
  if (cause === 'purge') await host.compact();
  // The date of a backup is rounded up to a whole second.
  await host.until(({ last }) => timeOfBackup(last) < Date.now());
  const at = new Date();
  await host.start(cause === 'downgrade' ? { raftLogFormat: 1 } : {});
  if (cause === 'downgrade') await host.until(({ takenAfter }) => takenAfter !== undefined);
  await host.write('after');
  expect(await host.archived()).toBe(line);
  expect(await host.restored({ at })).toBe('before');
  if (cause === 'purge') expect(readdirSync(host.to)).toHaveLength(1);
});

test.concurrent('without an archived log, a revert begins a new line too (LINE)', async () => {
  const host = new Host();
  const backups = 'without log';
  await host.start({ backups });
  await host.write('kept');
  const name = await host.until(() => true);
  await host.snapshot();
  await host.start({ backups, everyMs: 2_000 });
  const index = await host.write('undone', 20);
  await host.until(({ last }) => (parseBackupName(last)?.index ?? 0) > index);
  await host.revert();
  await host.start({ backups });
  await host.until(isSecondLine);
  expect(await host.restored()).toBe('kept');
  expect(await host.restored({ cluster: `${name}line1` })).toBe('kept,undone');
});
