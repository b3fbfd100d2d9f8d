// The URLs that users give to @libsql/client. Argument: the URL of the HTTP port.
import { deepStrictEqual, rejects } from 'node:assert';
import process from 'node:process';
import { createClient } from '@libsql/client/web';

const [url] = process.argv.slice(2);
const create = 'CREATE TABLE note (owner)';
await rejects(createClient({ url: `${url}/customer` }).execute(create), /name and a slash/);
await createClient({ url: `${url}/customer/` }).execute(create);
const socket = createClient({ url: `${url.replace('http', 'ws')}/customer` });
deepStrictEqual((await socket.execute('SELECT * FROM note')).columns, ['owner']);
socket.close();
