// An application that a test controls through a Unix socket, which is reachable from any network namespace:
//   node application.mjs SOCKET OPTIONS_AS_JSON
// Options with `servers` are for connect(), and any others for openDatabase().
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import process from 'node:process';
import { json } from 'node:stream/consumers';
import { connect, openDatabase } from '../../../dist/app/quorate.js';

const [socket, optionsAsJson] = process.argv.slice(2);
const database = await open(JSON.parse(optionsAsJson));

const ROUTES = {
  '/query': ({ sql, args, options }) => database.query(sql, args, options),
  '/transaction': ({ sql, args }) => database.transaction((tx) => tx.query(sql, args)),
  '/local': ({ sql }) => database.local.all(sql),
};

function open(options) {
  if (options.servers === undefined) return openDatabase(options);
  const { QUORATE_CERT, QUORATE_KEY } = process.env;
  const tls = { cert: readFileSync(QUORATE_CERT), key: readFileSync(QUORATE_KEY) };
  return connect({ ...options, tls });
}

async function answer(request, response) {
  try {
    const rows = await ROUTES[request.url](await json(request));
    response.end(JSON.stringify({ rows }));
  } catch ({ code, message, outcome }) {
    response.end(JSON.stringify({ error: { code, message, outcome } }));
  }
}

createServer(answer).listen(socket, () => console.log('serves'));
