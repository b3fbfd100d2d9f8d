import { type Application, jsonOf, post } from './application.ts';

/**
 * Makes an application of a library. `program` must define `create(name)` and `list()`, and keep its file in HOME, which
 * is different for each instance, so that they could not share it through the real driver.
 */
export function servingItems(
  program: string,
  environment: NodeJS.ProcessEnv,
): Omit<Application, 'name' | 'package'> {
  const server = `
import { createServer } from 'node:http';
import { json } from 'node:stream/consumers';
${program}
createServer(async (request, response) => {
  try {
    const result = request.method === 'POST' ? await create((await json(request)).name) : await list();
    response.end(JSON.stringify(result));
  } catch (error) {
    response.writeHead(500).end(error.message + ': ' + error.cause?.message);
  }
}).listen(process.env.PORT, '127.0.0.1');
`;
  return {
    files: { 'server.mjs': server },
    start: ['--import', 'quorate/register', 'server.mjs'],
    environment: (port, { servers, directory }) => ({
      QUORATE_SERVERS: servers.join(),
      HOME: `${directory}/home-${port}`,
      QUORATE_ROOT: `${directory}/home-${port}`,
      PORT: `${port}`,
      ...environment,
    }),
    readyPath: '/',
    setUp: async () => ({
      create: (url, name) => post(url, { name }),
      list: (url) => jsonOf(fetch(url)),
    }),
  };
}
