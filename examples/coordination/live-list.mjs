// A live list in the browser, which shows what anybody adds on any instance: http://127.0.0.1:8001
import { createServer } from 'node:http';
import process from 'node:process';
import { db } from './node.mjs';

const PAGE = `<!doctype html><title>Shopping</title>
<ul id="items"></ul>
<form><input name="name" placeholder="what is missing?" autofocus><button>Add</button></form>
<script>
  new EventSource('/items').onmessage = ({ data }) => {
    items.replaceChildren(...JSON.parse(data).map(({ name }) => Object.assign(document.createElement('li'), { textContent: name })));
  };
  document.forms[0].onsubmit = (event) => {
    event.preventDefault();
    fetch('/items', { method: 'POST', body: event.target.name.value });
    event.target.reset();
  };
</script>`;

await db.execute('CREATE TABLE IF NOT EXISTS item (id INTEGER PRIMARY KEY, name TEXT NOT NULL)');

const browsers = new Set();
let newest = '[]';

const server = createServer(async (request, response) => {
  if (request.url !== '/items') {
    response.setHeader('content-type', 'text/html; charset=utf-8').end(PAGE);
  } else if (request.method === 'POST') {
    const name = (await request.setEncoding('utf8').toArray()).join('').slice(0, 200);
    await db.execute('INSERT INTO item (name) VALUES (?)', [name]);
    response.end();
  } else {
    response.writeHead(200, { 'content-type': 'text/event-stream' }).write(`data: ${newest}\n\n`);
    browsers.add(response);
    response.on('close', () => browsers.delete(response));
  }
});
server.listen(Number(process.env.PORT ?? 8001), '127.0.0.1', () => {
  console.log(`http://127.0.0.1:${server.address().port}`);
});

// One live query serves all browsers that are connected to this instance.
for await (const items of db.live('SELECT name FROM item ORDER BY id DESC LIMIT 50', [], {
  tables: ['item'],
})) {
  newest = JSON.stringify(items);
  for (const browser of browsers) browser.write(`data: ${newest}\n\n`);
}
