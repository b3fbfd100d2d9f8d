import { type Application, jsonOf, post } from './application.ts';

/** The command `directus` first asks npm's registry for updates, which no setting prevents, and then runs this. */
const CLI = ['--require', './quorate.cjs', 'node_modules/@directus/api/dist/cli/run.js'];
const TOKEN = 'token-of-the-test';
const headers = { authorization: `Bearer ${TOKEN}` };

export const directus: Application = {
  name: 'Directus',
  package: 'directus',
  recipeFile: 'quorate.cjs',
  // The sandbox for scripts in flows is native code that takes minutes to compile. The test runs no such script.
  files: {
    'node_modules/isolated-vm/out/isolated_vm.js': 'exports.ivm = {};',
    'uploads/.keep': '',
    'extensions/.keep': '',
  },
  bootstrap: [...CLI, 'bootstrap'],
  start: [...CLI, 'start'],
  environment: (port) => ({
    DB_CLIENT: 'sqlite3',
    DB_FILENAME: 'unused',
    HOST: '127.0.0.1',
    PORT: `${port}`,
    SECRET: 'the secret of the test, which is long enough',
    ADMIN_EMAIL: 'admin@example.com',
    ADMIN_PASSWORD: 'a long password',
    ADMIN_TOKEN: TOKEN,
    // Version 12 cannot be tested, because it needs a license to switch this off.
    TELEMETRY: 'false',
    // On a busy machine it would refuse requests.
    PRESSURE_LIMITER_ENABLED: 'false',
    // Instances without Redis do not tell each other of a changed schema.
    CACHE_SCHEMA: 'false',
  }),
  readyPath: '/server/ping',
  async setUp(first) {
    const id = {
      field: 'id',
      type: 'integer',
      schema: { is_primary_key: true, has_auto_increment: true },
    };
    const fields = [id, { field: 'name', type: 'string', schema: {} }];
    await jsonOf(
      post(
        `${first}/collections`,
        { collection: 'article', schema: {}, meta: {}, fields },
        headers,
      ),
    );
    return {
      create: (url, name) => post(`${url}/items/article`, { name }, headers),
      async list(url) {
        const { data } = await jsonOf<{ data: { name: string }[] }>(
          fetch(`${url}/items/article?limit=-1`, { headers }),
        );
        return data.map(({ name }) => name);
      },
    };
  },
};
