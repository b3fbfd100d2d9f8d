import { afterEach, expect, it } from 'vitest';
import { IS_FULL_RUN } from '../../support/full-run.ts';
import { Program } from '../../support/processes/program.ts';
import { IS_SEARCH } from '../../support/seeds.ts';
import { type Release, type Rollout, Service } from './rollout/service.ts';

/*
 * Ten releases of a shop are rolled out copy by copy under load, with `/readyz` as the only signal. Some of them are bad,
 * and some are taken back. At every moment two copies serve, no request fails, and in the end each acknowledged row is
 * there.
 */

/**
 * Pause between two batches of the backfill. With QUORATE_RUNS set, the backfill takes about a minute, and one release
 * comes while another is being rolled out.
 */
const PAUSE_MS = IS_SEARCH ? 20_000 : 2_000;
const BATCH_ROWS = 500;

afterEach(() => Program.killAll());

const OLD_CODE = {
  add: 'insert into orders (id, customer, amount) values (?1, ?2, 9.5)',
  find: 'select customer as name from orders where id = ?1',
};
const STATE_CODE = {
  add: "insert into orders (id, customer, amount, state) values (?1, ?2, 9.5, 'paid')",
  find: "select customer as name from orders where id = ?1 and state in ('paid', 'new')",
};
const BUYER_CODE = {
  add: 'insert into orders (id, buyer, amount) values (?1, ?2, 9.5)',
  find: 'select buyer as name from orders where id = ?1 and amount = 9.5',
};
const CENTS_CODE = {
  add: 'insert into orders (id, buyer, cents) values (?1, ?2, 950)',
  find: 'select buyer as name from orders where id = ?1 and cents = 950',
};

const FIRST = {
  '0001_orders': `create table orders (id integer primary key, customer text not null, amount real not null, note text);
    create index orders_customer on orders (customer);`,
};
const STATE = {
  ...FIRST,
  '0002_state': "alter table orders add column state text not null default 'new';",
  '0003_payment':
    'create table payment (id integer primary key, order_id integer references orders (id) on delete cascade);',
};
const RENAMED = {
  ...STATE,
  '0004_buyer': '-- quorate: change=orders.customer to buyer text not null',
};
const DOUBLED = {
  ...RENAMED,
  '0005_buyer_table': `create table buyer (name text primary key);
    insert into buyer select buyer from orders;`,
};
/** Without a stated kind, a copy of rows that the older release still writes would wait for that release to leave. */
const CORRECTED = {
  ...RENAMED,
  '0005_buyer_table': `-- quorate: kind=expand
    create table buyer (name text primary key);
    insert into buyer select distinct buyer from orders;`,
};
const FILLED = {
  ...CORRECTED,
  '0006_points': `-- quorate: kind=expand
    alter table orders add column points integer;
    create trigger orders_points after insert on orders when new.points is null begin
      update orders set points = 9 where id = new.id; end;`,
  '0007_points_fill': `-- quorate: kind=data
-- quorate: table=orders
-- quorate: key=id
-- quorate: rows=${BATCH_ROWS}
-- quorate: pauseMs=${PAUSE_MS}
update orders set points = 9 where id > :after and id <= :upto and points is null;`,
};
const EDITED = {
  ...FILLED,
  '0002_state': "alter table orders add column state text default 'new';",
};
const CENTS = {
  ...FILLED,
  '0008_cents': `-- quorate: change=orders.amount to cents integer not null set cents = round(amount * 100), amount = cents / 100.0
-- quorate: soakMs=86400000`,
};
const WITHOUT_NOTE = {
  ...CENTS,
  '0008_cents': CENTS['0008_cents'].replace(/\n.*/, ''),
  '0009_note': '-- quorate: kind=contract\nalter table orders drop column note;',
};
const INDEXED = {
  ...WITHOUT_NOTE,
  '0010_buyer_index': 'create index orders_state on orders (state);',
};
const LAST = {
  ...INDEXED,
  '0011_view': 'create view paid as select * from orders where state = 1;',
};

const ALL: Rollout = { replaced: 3, why: '' };

function stopped(why: RegExp): object {
  return { replaced: 1, why: expect.stringMatching(why) };
}

it.runIf(IS_FULL_RUN)(
  'ten releases of a service',
  async () => {
    const service = await Service.start({ version: '1.0', files: FIRST, ...OLD_CODE });
    const release = async (
      version: string,
      files: Release['files'],
      code: typeof OLD_CODE,
      count?: number,
    ) => {
      const began = performance.now();
      const result = await service.rollOut({ version, files, ...code }, count);
      const ms = Math.round(performance.now() - began);
      console.log(
        `${version}: ${result.replaced} copies in ${ms} ms ${result.why}; ${service.fewest} served`,
      );
      return result;
    };
    expect(await release('1.1', STATE, STATE_CODE)).toEqual(ALL);
    expect(await release('2.0', RENAMED, BUYER_CODE)).toEqual(ALL);

    expect(await release('2.1', DOUBLED, BUYER_CODE)).toEqual(stopped(/UNIQUE constraint failed/));
    expect(await release('2.0', RENAMED, BUYER_CODE, 1)).toMatchObject({ why: '' });
    expect(await release('2.1', CORRECTED, BUYER_CODE)).toEqual(ALL);

    expect(await release('2.2', FILLED, BUYER_CODE)).toEqual(ALL);

    expect(await release('2.3', EDITED, BUYER_CODE)).toEqual(
      stopped(/0002_state was changed after/),
    );
    expect(await release('2.3', FILLED, BUYER_CODE)).toEqual(ALL);

    expect(await release('3.0', CENTS, CENTS_CODE)).toEqual(ALL);
    expect(await release('2.3', FILLED, BUYER_CODE)).toEqual(ALL);
    expect(await release('3.0', CENTS, CENTS_CODE)).toEqual(ALL);

    expect(await release('3.1', WITHOUT_NOTE, CENTS_CODE)).toEqual(ALL);
    expect(await release('3.0', CENTS, CENTS_CODE)).toEqual(stopped(/0009_note was applied/));
    expect(await release('3.1', WITHOUT_NOTE, CENTS_CODE, 1)).toMatchObject({ why: '' });

    if (IS_SEARCH) {
      expect(await release('4.0', INDEXED, CENTS_CODE, 2)).toMatchObject({ why: '' });
      expect(await release('4.1', LAST, CENTS_CODE)).toEqual(ALL);
    }

    await service.end();
    expect(service.failures).toEqual([]);
    expect([service.fewest, service.dips]).toEqual([2, [expect.any(String)]]);
  },
  1_500_000,
);
