import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Cluster, Database, Migrations } from '../../../src/index.ts';
import { NodeProcess } from '../../support/processes/processes.ts';
import { type BuiltRelease, isSince, type ReleaseName } from '../earlier-releases.ts';
import { STORED_ADDRESSES, STORED_PORTS } from './sample.ts';

/** Without threads a node starts much faster. No statement is to fail, and no leader to change, because the machine is busy. */
const NODE_FLAGS = ['--threads', 'off', '--election-timeout', '20000'];

/** Runs the nodes and clients of one release, for one sample. */
export class SampleWriter {
  readonly name: ReleaseName;
  readonly release: BuiltRelease;
  /** What this folder contains in the end is the sample. */
  readonly folder: string;
  readonly #nodes: NodeProcess[] = [];
  readonly #clients: Database[] = [];

  constructor(name: ReleaseName, release: BuiltRelease, folder: string) {
    this.name = name;
    this.release = release;
    this.folder = folder;
  }

  isSince(first: ReleaseName): boolean {
    return isSince(this.name, first);
  }

  /** Starts the member with this position in `STORED_PORTS`. The first one's directory is `n1`. */
  async start(flags: readonly string[] = [], position = 0): Promise<NodeProcess> {
    const directory = join(this.folder, `n${position + 1}`);
    const all = [...NODE_FLAGS, ...flags];
    const node = NodeProcess.inPlace(STORED_PORTS[position], directory, all, this.release.program);
    this.#nodes.push(node);
    await node.start();
    return node;
  }

  connect(database: string, migrations?: Migrations): Database & { readonly cluster: Cluster } {
    const client = this.release.library.connect({
      servers: STORED_ADDRESSES.slice(0, 1),
      database,
      timeoutMs: 120_000,
      ...(migrations && { schema: { migrations } }),
    });
    this.#clients.push(client);
    return client;
  }

  /** Returns an instance of an application, once that is ready to serve. */
  async deploy(database: string, migrations: Migrations): Promise<Database> {
    const instance = this.connect(database, migrations);
    await instance.schema?.ready();
    return instance;
  }

  /** Stores a value that the test cannot know otherwise, such as a log index. */
  note(name: string, value: number): void {
    writeFileSync(join(this.folder, `${name}.json`), JSON.stringify(value));
  }

  /** Kills the nodes first, so that they still know the instances and the locks of the clients. */
  async kill(): Promise<void> {
    await Promise.all(this.#nodes.map((node) => node.stop('SIGKILL')));
    await Promise.allSettled(this.#clients.map((client) => client.close({ graceMs: 0 })));
  }
}
