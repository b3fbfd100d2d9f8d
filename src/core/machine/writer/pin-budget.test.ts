import { expect, it, vi } from 'vitest';
import { World } from '../../../../test/support/machine/world.ts';

function spy(world: World) {
  const store = world.machine.directory.find('main.db');
  if (store === undefined) throw new Error('no database');
  return vi.spyOn(store, 'enforceBudget');
}

it('the memory that pins retain is checked after 16 MiB of changes, on the leader and on followers (S5)', () => {
  const leader = new World();
  leader.lead();
  leader.run('create table t(x)');
  leader.settle();
  const follower = new World();
  for (const entry of leader.log.splice(0)) follower.send({ kind: 'apply', ...entry });
  const looks = [spy(leader), spy(follower)];
  for (let i = 0; i < 5; i++) {
    for (const look of looks) expect(look).not.toHaveBeenCalled();
    leader.run('insert into t values (zeroblob(4 * 1024 * 1024))');
    leader.settle();
    // A large transaction has several entries.
    for (const entry of leader.log.splice(0)) follower.send({ kind: 'apply', ...entry });
    if (i < 3) continue;
    // 4 × 4 MiB, and the interior pages above them.
    for (const look of looks) expect(look).toHaveBeenCalledExactlyOnceWith(256 * 1024 * 1024);
    break;
  }
});
