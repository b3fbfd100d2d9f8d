import { encryptedDisk, loadSqlite, sha256, turn } from '../../../proof/sim/platform.ts';
import { drawProfile, type Profile } from '../../../proof/sim/profile/profile.ts';
import { CALM_NETWORK } from '../../../proof/sim/twins/network.ts';
import { NO_SLOW_STATEMENTS } from '../../../proof/sim/twins/statement-times.ts';
import { streamOf, World } from '../../../proof/sim/world/world.ts';
import {
  createClient,
  type Database,
  type Schema,
  type SchemaEvent,
  type SchemaOptions,
} from '../../../src/client/index.ts';
import { messageOf } from '../../../src/common/base/index.ts';
import { type Migrations, openSchema } from '../../../src/migrations/index.ts';
import { drawSettings } from '../launch/settings.js';
import { settingsLine } from '../settings/report-on-failure.ts';

const LIMIT_MS = 120_000;

let platform: { module: ReturnType<typeof loadSqlite>; hash: typeof sha256; turn: typeof turn };

/** One copy of an application: a client of its own, which takes part in the migrations. */
export class Copy {
  readonly database: Database;
  readonly schema: Schema;
  readonly events: SchemaEvent[] = [];
  readonly warnings: string[] = [];

  constructor(
    world: World,
    id: string,
    migrations: Migrations,
    more: Partial<SchemaOptions> = {},
    kind: 'node' | 'client' = 'client',
    database = 'app',
  ) {
    const { scheduler } = world;
    const random = world.stream(`copy-${id}`);
    const log = (_level: string, message: string): number => this.warnings.push(message);
    const client = createClient({
      network: world.network.at(`app-${id}`),
      clock: scheduler,
      random,
      servers: world.fleet.addresses,
      openSchema: (opened, options) =>
        openSchema(opened, options, { id, kind }, { clock: scheduler, random, log }),
    });
    this.database = client.database(database, {
      schema: {
        migrations,
        release: `release-of-${migrations.program.max}`,
        onEvent: (event) => this.events.push(event),
        ...more,
      },
    });
    const { schema } = this.database;
    if (schema === undefined) throw new Error('a copy takes part in migrations');
    this.schema = schema;
  }

  /** How many events of a kind there were. */
  count(kind: SchemaEvent['kind']): number {
    return this.events.filter((event) => event.kind === kind).length;
  }
}

/** Opens a database as a tool does, which declares no migrations. */
export function undeclared(world: World, database = 'app'): Database {
  const { scheduler: clock, network, fleet } = world;
  const random = world.stream('undeclared');
  const client = createClient({
    network: network.at('tool'),
    clock,
    random,
    servers: fleet.addresses,
  });
  return client.database(database);
}

/** A cluster of three nodes on a calm network, without slow statements. */
export async function formed(seed: number, settings: Partial<Profile> = {}): Promise<World> {
  platform ??= { module: loadSqlite(), hash: sha256, turn };
  const drawn = drawProfile(streamOf(seed, 'profile'));
  const network = { ...CALM_NETWORK, latencyMs: 0.5, jitterMs: 1 };
  const quiet = { churnEveryMs: 0, clockSkew: 0, damageShare: 0 };
  const prompt = { slowStatements: NO_SLOW_STATEMENTS, patience: 1 };
  const profile = { ...drawn, ...quiet, ...prompt, nodes: 3, addresses: 3, network, ...settings };
  const disks = profile.isLikeProduction ? { encryptedDisk } : {};
  const world = new World({ ...platform, ...disks }, seed, profile);
  await world.form();
  return world;
}

export async function until(world: World, what: string, reached: () => boolean): Promise<void> {
  const deadline = world.scheduler.now() + 60_000;
  while (!reached()) {
    if (world.scheduler.now() > deadline) throw new Error(`${what} was not reached`);
    await world.sleep(100);
  }
}

/** Runs a story in a cluster of its own, in simulated time. */
export async function story(
  seed: number,
  tell: (world: World) => Promise<void>,
  settings?: Partial<Profile>,
): Promise<void> {
  const world = await formed(seed, settings);
  await world.drive(tell(world), LIMIT_MS, 'the story');
}

/** Like `story`, with those of the seed's settings that a simulated cluster has. Its errors show them. */
export async function seededStory(
  seed: number,
  tell: (world: World) => Promise<void>,
  more?: Partial<Profile>,
): Promise<void> {
  const { encryption, logFormat } = drawSettings(seed);
  // The simulator gives encrypted nodes memory for a few pages only, so they read most from the page file.
  const drawn = { isLikeProduction: encryption, formats: `format ${logFormat}` } as const;
  try {
    await story(seed, tell, { ...drawn, ...more });
  } catch (cause) {
    throw new Error(`${messageOf(cause)}\n${settingsLine(seed, { encryption, logFormat })}`, {
      cause,
    });
  }
}
