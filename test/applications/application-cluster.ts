import { connect } from '../../dist/index.js';
import { FailingCluster } from '../process/failing-cluster.ts';
import { clientOptions, drawSettings, SECRET_FILES } from '../support/launch/settings.js';
import { FIRST_SEED } from '../support/seeds.ts';
import { reportIfTestFails } from '../support/settings/report-on-failure.ts';
import { OPTIONS_ONLY } from '../support/settings/seeded-cluster.ts';

export interface ApplicationCluster {
  readonly cluster: FailingCluster;
  /** The options of `connect` for an application that follows a recipe. */
  readonly access: object;
  /** The credentials of an application that uses `quorate/register`, with all of its instances running. */
  readonly environment: NodeJS.ProcessEnv;
}

/** Starts three nodes below `root` for the running test. `position` is the application's in its list, and varies the seed. */
export async function startCluster(root: string, position: number): Promise<ApplicationCluster> {
  const seed = FIRST_SEED + position;
  const settings = { ...drawSettings(seed), ...OPTIONS_ONLY };
  reportIfTestFails(seed, settings);
  const cluster = await FailingCluster.start(root, settings);
  const { servers } = cluster;
  let token: string | undefined;
  if (settings.tokens) {
    const admin = connect({ servers, database: 'admin', ...clientOptions(settings) });
    token = await admin.cluster.tokens.add('application', { databases: '*' });
    await admin.close();
  }
  const { cert, key, ca } = SECRET_FILES;
  const identity = settings.tokens
    ? { QUORATE_TOKEN: token, QUORATE_STATE_DATABASE: 'instances' }
    : { QUORATE_CERT: cert, QUORATE_KEY: key };
  return {
    cluster,
    access: { servers, ...clientOptions(settings, token) },
    environment: { QUORATE_STANDBY: '0', ...(settings.tls && { QUORATE_CA: ca, ...identity }) },
  };
}
