import { type Application, jsonOf, post } from './application.ts';

const NEXT = 'node_modules/next/dist/bin/next';

/** Each instance has a directory of its own, so that they could not share a file through the real driver. */
const ROUTE = `
import Database from 'better-sqlite3';

let db;
const open = () => (db ??= new Database(process.env.HOME + '/app.db').exec('CREATE TABLE IF NOT EXISTS item (name TEXT)'));

export function GET() {
  return Response.json(open().prepare('SELECT name FROM item').pluck().all());
}

export async function POST(request) {
  const { name } = await request.json();
  return Response.json(open().prepare('INSERT INTO item VALUES (?)').run(name));
}
`;

/** A Next.js application that was built without Quorate. It reaches `better-sqlite3` through a link with a hashed name. */
export const nextjs: Application = {
  name: 'Next.js',
  package: 'next',
  otherPackages: ['better-sqlite3@13.3.0'],
  files: { 'app/items/route.js': ROUTE },
  bootstrap: [NEXT, 'build'],
  start: ['--import', 'quorate/register', NEXT, 'start', '--hostname', '127.0.0.1'],
  environment: (port, { servers, directory }) => ({
    QUORATE_SERVERS: servers.join(),
    QUORATE_ROOT: `${directory}/home-${port}`,
    PORT: `${port}`,
    NEXT_TELEMETRY_DISABLED: '1',
  }),
  readyPath: '/items',
  setUp: async () => ({
    create: (url, name) => post(`${url}/items`, { name }),
    list: (url) => jsonOf(fetch(`${url}/items`)),
  }),
};
