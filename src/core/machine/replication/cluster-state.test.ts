import { expect, test } from 'vitest';
import { content, Follower, World } from '../../../../test/support/machine/world.ts';
import { decodeCommand, encodeFrames, frameImage } from '../../../common/wire/index.ts';

/** The pages as sent by a leader that leaves out pages of zeroes. */
function withHoles(bytes: Uint8Array): Uint8Array {
  const command = decodeCommand(bytes);
  if (command.kind !== 'frames') throw new Error('no pages');
  const images = new Map([...command.pageNumbers].map((page, i) => [page, frameImage(command, i)]));
  const kept = [...images].filter(([, image]) => image.some((byte) => byte !== 0));
  return encodeFrames(
    command.database,
    kept.map(([page]) => page),
    (page, target) => target.set(images.get(page) ?? []),
  );
}

test('pages that another leader left out are reported once per database, and are empty', () => {
  const leader = new World();
  leader.lead();
  leader.run('create table t(id integer primary key, x)');
  for (let i = 0; i < 2; i++) {
    leader.run('begin', [], { session: 1 });
    leader.run('insert into t(x) values(zeroblob(100000 * (1 + (select count(*) from t))))', [], {
      session: 1,
    });
    leader.run('delete from t where length(x) > 10', [], { session: 1 });
    leader.run("insert into t(x) values('y'), ('z')", [], { session: 1 });
    leader.run('commit', [], { session: 1 });
    leader.settle();
  }
  const whole = new Follower();
  whole.take(leader);
  const holes = new Follower();
  const log = leader.log.map(({ index, command }) => ({ index, command: withHoles(command) }));
  holes.take(Object.assign(Object.create(leader), { log }));
  const told = (follower: Follower) => follower.world.others.filter(({ kind }) => kind === 'holes');
  expect(told(whole)).toEqual([]);
  expect(told(holes)).toEqual([{ kind: 'holes', database: 'main.db', pages: expect.any(Number) }]);
  expect(content(holes.world)).toEqual(content(whole.world));
});
