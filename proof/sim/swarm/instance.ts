import type { Client, Database, Schema, SchemaOptions } from '../../../src/client/index.ts';
import { openSchema } from '../../../src/migrations/index.ts';
import type { World } from '../world/world.ts';
import type { Release } from './releases.ts';

/** The database of the shop, which is also the template of its tenants. */
export const SHOP = 'shop';
export const SHOP_AND_TENANTS = 'shop*';

/** One start of the shop. Its client stays connected until it is replaced, or the run is over. */
export class Instance {
  readonly release: Release;
  readonly client: Client;
  readonly schema: Schema;
  /** Number of operations that are under way. */
  visits = 0;
  isClosed = false;
  readonly #world: World;
  readonly #id: string;
  readonly #handles = new Map<string, Database>();

  constructor(world: World, id: string, client: Client, release: Release, hasTenants: boolean) {
    this.#world = world;
    this.#id = id;
    this.client = client;
    this.release = release;
    this.schema = this.#open(this.database(SHOP), hasTenants ? SHOP_AND_TENANTS : undefined);
  }

  /** Returns a handle that stays open. */
  database(name: string, pipelined = false): Database {
    const key = `${name} ${pipelined}`;
    const database = this.#handles.get(key) ?? this.client.database(name, { pipelined });
    this.#handles.set(key, database);
    return database;
  }

  async createTenant(name: string): Promise<void> {
    const database = this.client.database(name);
    const schema = this.#open(database, undefined);
    await schema.ready();
    await schema.close();
    await database.close();
  }

  #open(database: Database, databases: string | undefined): Schema {
    const [world, id] = [this.#world, this.#id];
    const options: SchemaOptions = {
      migrations: this.release.migrations,
      release: this.release.name,
      databases,
      onEvent: (event) =>
        world.note(
          `${event.kind}: ${'error' in event ? event.error.message : JSON.stringify(event)}`,
          id,
        ),
    };
    const random = world.stream(`runs of ${id} in ${database.name}`);
    const warn = (error: Error): void => world.note(error.message, id);
    const platform = { clock: world.scheduler, random, warn };
    return openSchema(database, options, { id, kind: 'client' }, platform);
  }

  async stop(): Promise<void> {
    this.isClosed = true;
    await this.schema.close();
    await this.client.close();
  }

  /** Ends without notice, and in the middle of its operations. */
  async crash(): Promise<void> {
    this.isClosed = true;
    await this.client.close({ graceMs: 0 });
    await this.schema.close();
  }
}
