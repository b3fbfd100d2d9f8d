// The works in which an ORM enters orders, their tables, and what must be true afterwards.

/** The ORM of each work, and the table of its lines. */
export const ORM_WORKS = {
  drizzle: ['drizzle', 'line'],
  knex: ['knex', 'line'],
  typeorm: ['typeorm', 'line'],
  sequelize: ['sequelize', 'line'],
  'knex-plain': ['knex', 'plain_line'],
  'typeorm-plain': ['typeorm', 'plain_line'],
  'sequelize-plain': ['sequelize', 'plain_line'],
} as const;

export type OrmWork = keyof typeof ORM_WORKS;

export function isOrmWork(work: string): work is OrmWork {
  return Object.hasOwn(ORM_WORKS, work);
}

const UNUSED_TABLES = 150;

/** `key` declares a key as ORMs do, and `plainKey` one without AUTOINCREMENT. Needs the tables of `overlappingSchema`. */
export function ormSchema(key: string, plainKey: string): string[] {
  const line = 'booking integer not null references booking(id), price integer not null';
  return [
    `create table booking(id ${key}, customer integer not null, total integer not null,
      created text default current_timestamp)`,
    `create table line(id ${key}, ${line})`,
    `create table plain_line(id ${plainKey}, ${line})`,
    'create index line_booking on line(booking)',
    'create index plain_line_booking on plain_line(booking)',
    ...Array.from(
      { length: UNUSED_TABLES },
      (_, i) =>
        `create table unused_${i}(id ${key}, name text not null unique, note text, amount integer not null default 0)`,
    ),
  ];
}

export const ORM_AUDIT = `select count(*) as committed, count(*) filter (where total <>
  (select coalesce(sum(price), 0) from line where booking = p.id) +
  (select coalesce(sum(price), 0) from plain_line where booking = p.id) or total = 0) as broken from booking p`;
