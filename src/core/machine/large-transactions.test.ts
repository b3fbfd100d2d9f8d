import { describe, expect, it } from 'vitest';
import { content, Follower, members, World } from '../../../test/support/machine/world.ts';
import { logIndex } from '../../common/base/index.ts';
import { ABILITIES, decodeCommand, LARGE_TRANSACTIONS } from '../../common/wire/index.ts';

const LARGE =
  'with recursive c(n) as (select 1 union all select n + 1 from c where n < 20) insert into t(x) select randomblob(4000) from c';

/** Four pages make an entry. All entries of a seal may be in flight at once unless `sealWindow` limits them. */
function ready(sealWindow = 100): World {
  const world = new World({ limits: { entryPages: 4, sealWindow } });
  world.lead();
  world.run('create table t(id integer primary key, x)');
  world.settle();
  return world;
}

function follow(world: World): Follower {
  const follower = new Follower();
  follower.take(world);
  return follower;
}

function count(world: World): unknown {
  const session = { session: 999 };
  world.run('begin immediate', [], session);
  const value = world.rows('select count(*) from t', [], session)[0]?.[0];
  world.run('rollback', [], session);
  return value;
}

describe('a transaction that takes several entries', () => {
  it('is published with the last one, which alone has page 1 (M18)', () => {
    const world = ready();
    const follower = follow(world);
    const before = content(follower.world);
    world.run(LARGE);
    expect(world.seals.length).toBeGreaterThan(4);
    const entries = world.seals.map(({ command }) => decodeCommand(command));
    for (const [i, entry] of entries.entries()) {
      if (entry.kind !== 'frames') throw new Error('no pages');
      const isLast = i === entries.length - 1;
      expect(entry).toMatchObject({ before: 4 * i, isLast });
      expect(entry.pageNumbers.includes(1)).toBe(isLast);
    }
    const done = world.log.length;
    world.settle();
    for (let i = done; i < world.log.length - 1; i++) {
      const { index, command } = world.log[i];
      follower.world.send({ kind: 'apply', index, command });
      follower.world.index = index;
      expect(follower.world.machine.statistics().databases[0].pages).toBe(2);
    }
    expect(content(follow(world).world)).toEqual(content(world));
    follower.take(world, world.log.length - 1);
    expect(content(follower.world)).not.toEqual(before);
    expect(content(follower.world)).toEqual(content(world));
  });

  it('makes its entries at the pace of the disk, and other databases have their turns between them', () => {
    const world = ready(2);
    world.run('create table u(x)', [], { database: 'other.db' });
    world.settle();
    world.run(LARGE);
    expect(world.seals).toHaveLength(2);
    world.run('insert into u values(1)', [], { database: 'other.db' });
    world.run("insert into t(x) values('after')");
    world.commit(2);
    const next = world.seals.map(({ database, isLast }) => [database, isLast]);
    expect(next).toEqual([
      ['other.db', true],
      ['main.db', false],
    ]);
    world.settle();
    expect(count(world)).toBe(21);
    expect(content(follow(world).world)).toEqual(content(world));
  });

  it('can be finished by other leaders after this one was lost in the middle of it (M18)', () => {
    const world = ready();
    world.run(LARGE);
    world.commit(2);
    const rest = [...world.seals];
    world.unlead();
    for (const { command } of rest) {
      const index = logIndex(++world.index);
      world.log.push({ index, command });
      world.send({ kind: 'apply', index, command });
    }
    world.lead();
    expect(count(world)).toBe(20);
    expect(content(follow(world).world)).toEqual(content(world));
  });

  it('is dropped everywhere when a leadership begins before its last entry', () => {
    const world = ready();
    const follower = follow(world);
    const seen = world.log.length;
    world.run(LARGE);
    world.commit(2);
    const [third] = world.seals;
    world.unlead();
    const index = logIndex(++world.index);
    world.log.push({ index, command: third.command });
    world.send({ kind: 'apply', index, command: third.command });
    const slots = world.machine.statistics().slots - world.machine.statistics().slotsFree;
    world.lead();
    const { slots: all, slotsFree } = world.machine.statistics();
    expect(all - slotsFree).toBe(slots - 12);
    expect(count(world)).toBe(0);
    follower.take(world, seen);
    expect(content(follower.world)).toEqual(content(world));
    const dropped = world.log.length;
    world.run(LARGE);
    world.settle();
    expect(count(world)).toBe(20);
    follower.take(world, dropped);
    expect(content(follower.world)).toEqual(content(world));
  });

  it('stops a node that lacks one of its entries', () => {
    const world = ready();
    const follower = follow(world);
    const seen = world.log.length;
    world.run(LARGE);
    world.settle();
    expect(() => follower.take(world, seen + 1)).toThrow(
      'a log entry continues a transaction after 4 pages, but this node has received 0 pages',
    );
  });

  it('is never cut in two by a snapshot (M18)', () => {
    const world = ready();
    world.run(LARGE);
    world.commit(2);
    world.others.length = 0;
    world.send({ kind: 'cut', id: 7 });
    world.send({ kind: 'cut', id: 8 });
    expect(world.others.filter(({ kind }) => kind === 'cut')).toEqual([]);
    world.send({ kind: 'release-cut', id: 7 });
    expect(world.others).toMatchObject([{ kind: 'cut', id: 7, databases: [] }]);
    world.settle();
    const { index } = world;
    expect(world.others.at(-1)).toMatchObject({ kind: 'applied', index });
    expect(world.others.filter(({ kind }) => kind === 'cut')).toMatchObject([
      { id: 7 },
      { id: 8, index, databases: [{ name: 'main.db' }] },
    ]);
  });

  it('leaves completely before leadership is handed over', () => {
    const world = ready(2);
    world.run(LARGE);
    world.send({ kind: 'drain', id: 1, graceMs: 100 });
    expect(world.others.some(({ kind }) => kind === 'drained')).toBe(false);
    world.commit();
    expect(world.others.some(({ kind }) => kind === 'drained')).toBe(true);
  });

  it('takes one entry while a member cannot read several, and has the limit of one', () => {
    const world = new World({ limits: { entryPages: 4, singleEntryBytes: 400_000 } });
    world.lead();
    world.run('create table t(id integer primary key, x)');
    world.settle();
    const [member] = members('3');
    world.send({
      kind: 'members',
      members: [{ ...member, abilities: ABILITIES & ~LARGE_TRANSACTIONS }],
    });
    world.run(LARGE);
    expect(world.seals).toMatchObject([{ isLast: true }]);
    world.settle();
    // Together with the commits before it, it exceeds the limit for a transaction.
    world.run('insert into t(x) values(zeroblob(100000))');
    world.run('insert into t(x) values(zeroblob(100000))');
    world.run('insert into t(x) values(zeroblob(380000))');
    world.commit(1);
    world.clock.advance(10);
    world.collect();
    expect(world.seals).toMatchObject([{ isLast: true }]);
    world.settle();
    const tooLarge = 'insert into t(x) values(zeroblob(500000))';
    const failed = world.end(world.statement(tooLarge));
    if (failed.kind !== 'failed') throw new Error('it was not refused');
    expect(failed.failure.code).toBe('TX_TOO_LARGE');
    for (const named of ['limits.singleEntryBytes', '--single-entry-bytes', '10.0.0.3:9000']) {
      expect(failed.failure.message).toContain(named);
    }
    world.send({ kind: 'members', members: [member] });
    world.run(tooLarge);
    world.settle();
    expect(count(world)).toBe(24);
  });
});
