import type { Application } from './application.ts';
import { servingItems } from './served-items.ts';

const PROGRAM = `
import { randomUUID } from 'node:crypto';
import { Mastra } from '@mastra/core/mastra';
import { LibSQLStore } from '@mastra/libsql';

const storage = new LibSQLStore({ id: 'store', url: 'file:' + process.env.HOME + '/mastra.db' });
const memory = await new Mastra({ storage }).getStorage().getStore('memory');
const owner = { threadId: 'thread', resourceId: 'user' };
const now = new Date();
await memory.saveThread({
  thread: { id: owner.threadId, resourceId: owner.resourceId, title: 'A chat', createdAt: now, updatedAt: now },
});
function create(text) {
  const content = { format: 2, parts: [{ type: 'text', text }] };
  return memory.saveMessages({ messages: [{ ...owner, id: randomUUID(), role: 'user', createdAt: new Date(), content }] });
}
const list = async () =>
  (await memory.listMessages({ ...owner, perPage: false })).messages.map(({ content }) => content.parts[0].text);
`;

/** The messages of a chat in Mastra's store, on a `file:` URL. */
export const mastra: Application = {
  name: 'Mastra',
  package: '@mastra/core',
  otherPackages: ['@mastra/libsql@1.31.1'],
  ...servingItems(PROGRAM, { MASTRA_TELEMETRY_DISABLED: '1' }),
};
