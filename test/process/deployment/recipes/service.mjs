// A notes service on the set-up that the manual gives for the ORM named by the argument. It never retries by itself.
import { once } from 'node:events';
import { createServer } from 'node:http';
import process from 'node:process';
import { inspect } from 'node:util';
import { shutDownOnSignal } from 'quorate';
import { database, db, transaction } from './db.js';

/** `on` is `db`, or what `transaction` passes to its callback. */
const QUERIES = {
  drizzle() {
    const { note } = db._.fullSchema;
    return {
      add: (on, text) => on.insert(note).values({ text }).returning(),
      find: (on, text) => on.query.note.findMany({ where: (row, { eq }) => eq(row.text, text) }),
    };
  },
  knex: () => ({
    add: (on, text) => on('note').insert({ text }),
    find: (on, text) => on('note').where({ text }),
  }),
  kysely: () => ({
    add: (on, text) => on.insertInto('note').values({ text }).execute(),
    find: (on, text) => on.selectFrom('note').selectAll().where('text', '=', text).execute(),
  }),
  prisma: () => ({
    add: (on, text) => on.note.create({ data: { text } }),
    find: (on, text) => on.note.findMany({ where: { text } }),
  }),
  sequelize() {
    const Note = db.define('note', { text: 'TEXT' }, { freezeTableName: true, timestamps: false });
    const within = (on) => ({ transaction: on === db ? undefined : on, logging: false });
    return {
      add: (on, text) => Note.create({ text }, within(on)),
      find: (on, text) => Note.findAll({ where: { text }, ...within(on) }),
    };
  },
  typeorm: () => ({
    add: (on, text) =>
      on === db ? db.manager.insert('Note', { text }) : on.save('Note', { text }),
    find: (on, text) => on.getRepository('Note').findBy({ text }),
  }),
};
const { add, find } = QUERIES[process.argv[2]]();

/** Adds the note, and a copy for each row that the transaction then sees of it. */
function addWithCopy(text, meanwhile) {
  return transaction(async (tx) => {
    await add(tx, text);
    await meanwhile?.();
    for (const _ of await find(tx, text)) await add(tx, `${text} copy`);
  });
}

const ROUTES = {
  async single(text) {
    await add(db, text);
    const { length } = await find(db, text);
    if (length !== 1) throw new Error(`${text} is there ${length} times`);
  },
  transaction: (text) => addWithCopy(text),
  /** A transaction that stays open until SIGUSR2. */
  held(text) {
    const released = once(process, 'SIGUSR2');
    return addWithCopy(text, () => {
      console.log(`holds ${text}`);
      return released;
    });
  },
};

const server = createServer((request, response) => {
  const [, route, text] = request.url.split('/');
  ROUTES[route](text).then(
    () => response.end(),
    (error) => response.writeHead(500).end(inspect(error)),
  );
});
server.listen(Number(process.env.PORT), '127.0.0.1', () => console.log('takes requests'));
shutDownOnSignal(database, server);
