import type { Application } from './application.ts';
import { servingItems } from './served-items.ts';

const PROGRAM = `
import { sqliteAdapter } from '@payloadcms/db-sqlite';
import { buildConfig, getPayload } from 'payload';

const payload = await getPayload({
  config: buildConfig({
    secret: 'a secret for this test',
    telemetry: false,
    typescript: { autoGenerate: false },
    admin: { importMap: { autoGenerate: false } },
    db: sqliteAdapter({ client: { url: 'file:' + process.env.HOME + '/payload.db' }, transactionOptions: {} }),
    collections: [{ slug: 'posts', fields: [{ name: 'title', type: 'text' }] }],
  }),
});
const create = (title) => payload.create({ collection: 'posts', data: { title } });
const list = async () =>
  (await payload.find({ collection: 'posts', pagination: false, sort: 'id' })).docs.map(({ title }) => title);
`;

/** Payload's local API on a `file:` URL. Outside production, each start pushes the schema with drizzle-kit. */
export const payload: Application = {
  name: 'Payload',
  package: 'payload',
  otherPackages: ['@payloadcms/db-sqlite@3.90.2'],
  ...servingItems(PROGRAM, { NODE_ENV: 'development', DISABLE_PAYLOAD_HMR: 'true' }),
};
