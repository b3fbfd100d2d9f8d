// The SQL with which six ORMs place an order: they insert it and its lines, change it, and load it again.
import type { Argument } from './programs.ts';

/** Runs a statement, and returns the generated id if the ORM takes one from it. */
export type Send = (sql: string, args?: Argument[]) => Promise<number>;

export interface Order {
  readonly cents: number;
  readonly lines: number;
  /** The application's own time. */
  readonly now: string;
}

interface Orm {
  /** Whether it reads the row id of every INSERT. */
  readonly readsRowids: boolean;
  /** Whether it reads back a time that SQLite has chosen. */
  readonly readsTime: boolean;
  place(send: Send, order: Order): Promise<void>;
}

/** The tables are Sale (id, cents, createdAt, updatedAt) and Line (id, saleId). */
export const ORMS: Record<string, Orm> = {
  drizzle: {
    readsRowids: false,
    readsTime: true,
    async place(send, { cents, lines }) {
      const columns = '"id", "cents", "createdAt", "updatedAt"';
      const id = await send(
        `insert into "Sale" (${columns}) values (null, ?, (CURRENT_TIMESTAMP), (CURRENT_TIMESTAMP)) returning ${columns}`,
        [cents],
      );
      for (let i = 0; i < lines; i++)
        await send('insert into "Line" ("id", "saleId") values (null, ?)', [id]);
      await send(
        'update "Sale" set "cents" = ?, "updatedAt" = (CURRENT_TIMESTAMP) where "Sale"."id" = ?',
        [cents + 1, id],
      );
      await send(`select ${columns} from "Sale" where "Sale"."id" = ?`, [id]);
    },
  },
  knex: {
    readsRowids: true,
    readsTime: false,
    async place(send, { cents, lines }) {
      const id = await send('insert into `Sale` (`cents`) values (?)', [cents]);
      for (let i = 0; i < lines; i++) await send('insert into `Line` (`saleId`) values (?)', [id]);
      await send('update `Sale` set `cents` = ?, `updatedAt` = CURRENT_TIMESTAMP where `id` = ?', [
        cents + 1,
        id,
      ]);
      await send('select `cents` from `Sale` where `id` = ? limit ?', [id, 1]);
    },
  },
  kysely: {
    readsRowids: true,
    readsTime: false,
    async place(send, { cents, lines }) {
      const id = await send('insert into `Sale` (`cents`) values (?) returning `id`', [cents]);
      for (let i = 0; i < lines; i++) await send('insert into `Line` (`saleId`) values (?)', [id]);
      await send('update `Sale` set `cents` = ?, `updatedAt` = current_timestamp where `id` = ?', [
        cents + 1,
        id,
      ]);
      await send('select `cents` from `Sale` where `id` = ?', [id]);
    },
  },
  prisma: {
    readsRowids: true,
    readsTime: false,
    async place(send, { cents, lines, now }) {
      const returning =
        'RETURNING `id` AS `id`, `cents` AS `cents`, `createdAt` AS `createdAt`, `updatedAt` AS `updatedAt`';
      const where = 'WHERE (`main`.`Sale`.`id` = ? AND 1=1)';
      const id = await send(
        `INSERT INTO \`main\`.\`Sale\` (\`cents\`, \`createdAt\`, \`updatedAt\`) VALUES (?,?,?) ${returning}`,
        [cents, now, now],
      );
      for (let i = 0; i < lines; i++) {
        await send(
          'INSERT INTO `main`.`Line` (`saleId`) VALUES (?) RETURNING `id` AS `id`, `saleId` AS `saleId`',
          [id],
        );
      }
      await send(
        `UPDATE \`main\`.\`Sale\` SET \`cents\` = ?, \`updatedAt\` = ? ${where} ${returning}`,
        [cents + 1, now, id],
      );
      const columns =
        '`main`.`Sale`.`id`, `main`.`Sale`.`cents`, `main`.`Sale`.`createdAt`, `main`.`Sale`.`updatedAt`';
      await send(`SELECT ${columns} FROM \`main\`.\`Sale\` ${where} LIMIT ? OFFSET ?`, [id, 1, 0]);
    },
  },
  sequelize: {
    readsRowids: true,
    readsTime: false,
    async place(send, { cents, lines, now }) {
      const id = await send(
        'INSERT INTO `Sale` (`id`,`cents`,`createdAt`,`updatedAt`) VALUES (NULL,$1,$2,$3);',
        [cents, now, now],
      );
      for (let i = 0; i < lines; i++)
        await send('INSERT INTO `Line` (`id`,`saleId`) VALUES (NULL,$1);', [id]);
      await send('UPDATE `Sale` SET `cents`=$1,`updatedAt`=$2 WHERE `id` = $3', [
        cents + 1,
        now,
        id,
      ]);
      await send('PRAGMA table_info(`Sale`)');
      await send(
        `SELECT \`id\`, \`cents\`, \`createdAt\`, \`updatedAt\` FROM \`Sale\` AS \`Sale\` WHERE \`Sale\`.\`id\` = ${id};`,
      );
    },
  },
  typeorm: {
    readsRowids: true,
    readsTime: true,
    async place(send, { cents, lines }) {
      const times =
        '"Sale"."createdAt" AS "Sale_createdAt", "Sale"."updatedAt" AS "Sale_updatedAt"';
      const id = await send(
        `INSERT INTO "Sale"("id", "cents", "createdAt", "updatedAt") VALUES (NULL, ${cents}, datetime('now'), datetime('now'))`,
      );
      await send(
        `SELECT "Sale"."id" AS "Sale_id", ${times} FROM "Sale" "Sale" WHERE "Sale"."id" = ${id}`,
      );
      for (let i = 0; i < lines; i++)
        await send(`INSERT INTO "Line"("id", "saleId") VALUES (NULL, ${id})`);
      await send(
        `UPDATE "Sale" SET "cents" = ${cents + 1}, "updatedAt" = CURRENT_TIMESTAMP WHERE "id" = ${id}`,
      );
      await send(
        `SELECT "Sale"."id" AS "Sale_id", "Sale"."cents" AS "Sale_cents", ${times} FROM "Sale" "Sale" WHERE (("Sale"."id" = ${id})) LIMIT 1`,
      );
    },
  },
};
