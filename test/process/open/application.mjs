// A service on openDatabase. With an argument, it is a script that runs that statement and ends.
import { createServer } from 'node:http';
import process from 'node:process';
import { text } from 'node:stream/consumers';
import { openDatabase } from '../../../dist/app/quorate.js';

const open = () => openDatabase({ name: 'shop', migrations: 'migrations' });
const database = await open();

const ROUTES = {
  '/query': (sql) => database.query(sql),
  '/transaction': (sql) => database.transaction((tx) => tx.query(sql)),
  '/readiness': () => database.readiness(),
  '/reload': async () => (await open()) === database,
};

async function answer(request, response) {
  const failure = ({ code, message }) => ({ code, message });
  response.end(JSON.stringify(await ROUTES[request.url](await text(request)).catch(failure)));
}

const [sql] = process.argv.slice(2);
if (sql === undefined) {
  const server = createServer(answer);
  server.listen(0, '127.0.0.1', () => console.log(`${server.address().port} listens`));
  // Like Next.js, it exits without closing the database. Like NestJS, it may instead raise the signal again.
  const raise = () => {
    process.off('SIGTERM', raise);
    process.kill(process.pid, 'SIGTERM');
  };
  process.on('SIGTERM', process.env.RAISES ? raise : () => process.exit(0));
} else {
  console.log(JSON.stringify(await database.query(sql)));
  await database.close();
}
