// The tests of @libsql/client over HTTP and WebSocket. They are told that the server is sqld, so they expect its error
// codes and skip what only the protocol's test server can do.
import { join } from 'node:path';

export const source = {
  repository: 'https://github.com/tursodatabase/libsql-client-ts.git',
  commit: '889a2ec3130b9fb3b32fda9e19ebd33864efc509',
};

export const exceptions = {
  'embedded replica test': 'embedded replicas speak another protocol',
};

export async function run(workspace) {
  const root = await workspace.fetch();
  await workspace.install(root);
  const cwd = join(root, 'packages', 'libsql-client');
  const core = join(root, 'packages', 'libsql-core');
  await workspace.command('npm', ['run', '--silent', 'build'], { cwd: core });
  const results = [];
  for (const [name, protocol] of [
    ['HTTP', 'http:'],
    ['WebSocket', 'ws:'],
  ]) {
    const { urls, stop } = await workspace.cluster();
    const env = { URL: `${urls[1].replace('http:', protocol)}/app/`, SERVER: 'sqld' };
    // One test leaves its WebSocket open, and jest would wait for its end.
    const jest = ['jest', 'client.test.ts', '--forceExit'];
    results.push(await workspace.jest(name, jest, { cwd, env }));
    await stop();
  }
  return results;
}
