import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { expect } from 'vitest';
import type { Database, DeclaredMigrations, SchemaEvent } from '../../../dist/index.js';
import { type Random, randomBelow, SeededRandom } from '../../../src/common/base/index.ts';
import { picker } from '../../support/picker.ts';
import { compareChangeFeed } from './change-feed.ts';
import type { Cluster } from './cluster.ts';
import { readColdPages } from './cold-pages.ts';
import type { Instance } from './instance.ts';
import { applicationThread, embedded, remote } from './readers.ts';
import { FIRST_RELEASE, SECOND_RELEASE } from './releases.ts';
import { Tenant } from './tenant.ts';
import { Workload } from './workload.ts';

const TEMPLATE = 'customer-template';
/** The least bytes of each tenant's documents. The first alone has more than a node's 32 MiB of memory. */
const TENANT_BYTES = [2 ** 25, 1_000_000, 10_000];
const WRITES_PER_ROUND = 5;
const QUERIES_PER_ROUND = 10;
/** Pause between two writes during a migration, which keeps the load cheap. */
const WRITE_PAUSE_MS = 200;

/** What happens to a cluster in one seed. */
export class Story {
  /** The steps that have begun, for the message of a failure. */
  readonly steps: string[] = [];
  readonly #cluster: Cluster;
  readonly #root: string;
  readonly #seed: number;
  readonly #random: Random;
  readonly #pick: <T>(choices: readonly T[]) => T;
  readonly #workload: Workload;
  readonly #tenants: readonly Tenant[];

  constructor(cluster: Cluster, root: string, seed: number) {
    const random = new SeededRandom(seed);
    this.#cluster = cluster;
    this.#root = root;
    this.#seed = seed;
    this.#random = random;
    this.#pick = picker(random);
    this.#workload = new Workload(random);
    this.#tenants = TENANT_BYTES.map((_, i) => new Tenant(cluster, `customer-${i + 1}`));
  }

  get #large(): Tenant {
    return this.#tenants[0];
  }

  async run(): Promise<void> {
    this.steps.push('fill');
    await this.#fill();
    const events = Object.entries({
      restart: () => this.#restart(),
      'new replica': () => this.#startReplica(),
      'online migrations': () => this.#migrate(),
      'restore a tenant': () => this.#restoreTenant(),
      sort: () => this.#sort(),
      // Both make members copy all data, which takes long, so a seed has only one of them.
      ...(this.#seed % 3 === 0
        ? { 'restore the cluster': () => this.#restoreCluster() }
        : { 'wipe a member': () => this.#wipeMember() }),
    });
    while (events.length > 0) {
      const [[name, event]] = events.splice(randomBelow(this.#random, events.length), 1);
      this.steps.push(name);
      await event();
      await this.#round();
    }
    this.steps.push('compare everything');
    await this.#compareEverything();
  }

  close(): void {
    for (const { mirror } of this.#tenants) mirror.close();
  }

  async #fill(): Promise<void> {
    await this.#cluster.startMembers();
    await using _template = await this.#openTemplate(FIRST_RELEASE.migrations);
    for (const [i, tenant] of this.#tenants.entries()) {
      const schema = { migrations: FIRST_RELEASE.migrations };
      await using created = this.#cluster.connect(tenant.name, { schema });
      await created.schema?.ready();
      tenant.mirror.run([[FIRST_RELEASE.sql, []]]);
      await this.#workload.fill(tenant, TENANT_BYTES[i]);
    }
  }

  async #openTemplate(migrations: DeclaredMigrations): Promise<Database> {
    const schema = { migrations, databases: 'customer-*' };
    const template = this.#cluster.connect(TEMPLATE, { schema });
    await template.schema?.ready();
    return template;
  }

  /** Writes to one tenant, and then reads from all, on every instance that runs. */
  async #round(): Promise<void> {
    const cluster = this.#cluster;
    const tenant = this.#pick([this.#large, ...this.#tenants]);
    const write = async (): Promise<void> => {
      for (let i = 0; i < WRITES_PER_ROUND; i++)
        await this.#workload.write(tenant, cluster.running);
    };
    await (cluster.settings.changeCapture ? compareChangeFeed(tenant, write) : write());
    const readers = cluster.running.flatMap((each) => [embedded(each), remote(cluster, each)]);
    for (let i = 0; i < QUERIES_PER_ROUND; i++) {
      const queried = this.#pick([tenant, ...this.#tenants]);
      await queried.compare(this.#pick(readers), this.#workload.query(queried));
    }
  }

  async #restart(): Promise<void> {
    const member = this.#pick(this.#cluster.members);
    await this.#cluster.stopMember(member, this.#pick(['SIGTERM', 'SIGKILL'] as const));
    await this.#bringBack(member);
  }

  async #wipeMember(): Promise<void> {
    const member = this.#pick(this.#cluster.members);
    await this.#cluster.stopMember(member, 'SIGKILL');
    this.#cluster.wipe(member);
    await this.#bringBack(member);
  }

  /** Starts a member after it has missed some writes. */
  async #bringBack(member: Instance): Promise<void> {
    await this.#round();
    await member.start();
    await this.#cluster.untilThreeVoters();
    await readColdPages(this.#cluster, member, this.#large);
  }

  async #startReplica(): Promise<void> {
    const { replica } = this.#cluster;
    await replica.start();
    await readColdPages(this.#cluster, replica, this.#large);
  }

  /** Deploys the second release, while the instances go on writing. */
  async #migrate(): Promise<void> {
    const { migrations, sql } = SECOND_RELEASE;
    const ranOnline = new Set<string>();
    const onEvent = (event: SchemaEvent): void => {
      if (event.kind === 'batch' && event.stage === 'comparing') ranOnline.add(event.name);
    };
    let isMigrated = false;
    const migrate = async (): Promise<void> => {
      // The large tenant has a handle of its own, because a template reports no events of its tenants.
      const schema = { migrations, onEvent };
      await using large = this.#cluster.connect(this.#large.name, { schema });
      await large.schema?.ready();
      isMigrated = true;
    };
    // How many writes fit depends on timing, so they have their own generator.
    const workload = new Workload(new SeededRandom(this.#random.uint32()));
    const write = async (): Promise<void> => {
      while (!isMigrated) {
        await workload.writeFromInstance(this.#large, this.#cluster.running);
        await delay(WRITE_PAUSE_MS);
      }
    };
    await Promise.all([migrate(), write()]);
    expect([...ranOnline]).toEqual(['2_index', '3_stars']);
    await using _template = await this.#openTemplate(migrations);
    for (const { client, mirror } of this.#tenants) {
      // A request waits until the template's instance has migrated its tenant.
      await client.query('select stars from article');
      mirror.run([[sql, []]]);
    }
  }

  /** Undoes a mistake in the running cluster. The mirror never gets that mistake. */
  async #restoreTenant(): Promise<void> {
    const { name, client } = this.#pick(this.#tenants);
    const file = await this.#backUp(name);
    await client.executeMultiple('delete from document where id % 3 = 0; delete from article');
    await using database = this.#cluster.connectAsOperator(name);
    await database.restore(file);
  }

  async #restoreCluster(): Promise<void> {
    const files: Record<string, string> = {};
    for (const name of [TEMPLATE, ...this.#tenants.map((tenant) => tenant.name)]) {
      files[name] = await this.#backUp(name);
    }
    await this.#cluster.restore(files);
    await readColdPages(this.#cluster, this.#pick(this.#cluster.members), this.#large);
  }

  async #backUp(name: string): Promise<string> {
    const file = join(this.#root, `${name}-${this.steps.length}.sqlite`);
    await using database = this.#cluster.connectAsOperator(name);
    await database.backup(file);
    return file;
  }

  /** Sorts more than SQLite's caches hold, on a reader and on the SQL thread, which therefore use temporary files. */
  async #sort(): Promise<void> {
    const reader = remote(this.#cluster, this.#pick(this.#cluster.running));
    const ranks = (half: number): string =>
      `select id, row_number() over (order by body, id) as place from document where id % 2 = ${half}`;
    await this.#large.compare(reader, `${ranks(0)} order by id`);
    await this.#large.execute([`replace into excerpt ${ranks(1)}`, []]);
    await this.#large.compare(reader, 'select * from excerpt order by id');
  }

  /** Compares all rows on one instance, and has SQLite check the pages and the full-text index on each. */
  async #compareEverything(): Promise<void> {
    const { running } = this.#cluster;
    for (const tenant of this.#tenants) {
      const instance = this.#pick(running);
      await tenant.untilAppliedOn(instance);
      for (const table of ['revision', 'document', 'excerpt', 'article']) {
        await tenant.compare(applicationThread(instance), `select * from ${table} order by id`);
      }
      await tenant.execute(["insert into search (search, rank) values ('integrity-check', 1)", []]);
      const checks = running.map((each) => remote(this.#cluster, each));
      await Promise.all(checks.map((reader) => tenant.compare(reader, 'pragma integrity_check')));
    }
    // A node may log a defect and still answer, from another thread.
    for (const { log } of this.#cluster.instances) expect(log).not.toMatch(/^error: /m);
  }
}
