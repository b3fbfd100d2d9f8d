import { describe, expect, test } from 'vitest';
import { TestClock } from '../../../test/fakes/test-clock.ts';
import type { NodeStatusReport } from '../../client/index.ts';
import { logIndex, type Member, QuorateError } from '../../common/base/index.ts';
import { FormerMember, JoinRefused } from './former-member.ts';

const HERE = '127.0.0.1:9002';
const LEADER = '127.0.0.1:9001';
const former: Member = { id: 2n, address: HERE, role: 'voter' };

/** The cluster as a newcomer with the id 9 sees it. */
interface View {
  /** Id of the node at the newcomer's address; an error code if none answers, or a C node. */
  at: bigint | 'CONNECTION_LOST' | 'NOT_SUPPORTED';
  /** The former member's state according to the leader; an error code if it cannot be asked. */
  state: string;
  /** How long ago the leader last heard from that member. */
  roundTripAgeMs?: number;
}

/** An error where the text is a code. */
function answer<T extends bigint | string>(told: T): Promise<T> {
  const isCode = typeof told === 'string' && /^[A-Z]/.test(told);
  return isCode ? Promise.reject(new QuorateError(told, 'no answer')) : Promise.resolve(told);
}

class Scene {
  readonly clock = new TestClock();
  readonly view: View;
  readonly #member: FormerMember;

  constructor(view: View) {
    this.view = view;
    const status = async (address: string): Promise<Partial<NodeStatusReport>> => {
      if (address !== LEADER) return { id: BigInt(await answer(this.view.at)) };
      const state = await answer(this.view.state);
      const health = { roundTripAgeMs: this.view.roundTripAgeMs, diskWaitMs: 0, limitMs: 60_000 };
      return { role: 'leader', followers: [{ id: 2n, match: logIndex(5), state, lag: 0, health }] };
    };
    const cluster = {
      leader: () => Promise.resolve({ id: 1n, address: LEADER, role: 'voter' } as const),
      status: (address: string) => status(address) as Promise<NodeStatusReport>,
    };
    this.#member = new FormerMember(cluster, this.clock, { id: 9n, address: HERE });
  }

  /** Asks every 250 ms, as a node does that joins. Resolves to what ended it, 'waits' if nothing did. */
  async outcome(ms: number, member = former): Promise<'gone' | 'refused' | 'waits'> {
    for (let passed = 0; passed <= ms; passed += 250) {
      try {
        await this.#member.checkGone(member);
        return 'gone';
      } catch (error) {
        expect(error).toMatchObject({ code: 'DUPLICATE_ADDRESS' });
        if (error instanceof JoinRefused) return 'refused';
      }
      await this.clock.advance(250);
    }
    return 'waits';
  }
}

describe('a member with the address of a joining node', () => {
  test('is gone if the joining node answers at the address and the leader has had no contact for a while', async () => {
    const scene = new Scene({ at: 9n, state: 'silent' });
    expect(await scene.outcome(4_000)).toBe('waits');
    expect(await scene.outcome(2_000)).toBe('gone');
  });

  test('may have just died if the leader heard it a moment ago', async () => {
    const scene = new Scene({ at: 9n, state: 'pipeline' });
    expect(await scene.outcome(1_000)).toBe('waits');
    scene.view.state = 'silent';
    expect(await scene.outcome(6_000)).toBe('gone');
  });

  test('is not alive just because a long election timeout has not passed since its last answer', async () => {
    const scene = new Scene({ at: 9n, state: 'probe' });
    for (let ms = 0; ms < 20_000; ms += 1_250) {
      scene.view.roundTripAgeMs = ms;
      expect(await scene.outcome(1_000)).toBe('waits');
    }
    scene.view.state = 'silent';
    expect(await scene.outcome(6_000)).toBe('gone');
  });

  test('lives if another node answers at the address', async () => {
    expect(await new Scene({ at: 2n, state: 'silent' }).outcome(6_000)).toBe('refused');
    expect(await new Scene({ at: 'NOT_SUPPORTED', state: 'silent' }).outcome(6_000)).toBe(
      'refused',
    );
  });

  test('is alive if the leader has contact with it, even if the joining node answers at the address', async () => {
    expect(await new Scene({ at: 9n, state: 'probe' }).outcome(6_000)).toBe('refused');
    const heard = new Scene({ at: 9n, state: 'probe', roundTripAgeMs: 100 });
    expect(await heard.outcome(6_000)).toBe('refused');
  });

  test('never counts as gone if the leader hears from it now and then', async () => {
    const scene = new Scene({ at: 9n, state: 'silent' });
    for (let i = 0; i < 10; i++) {
      scene.view.state = i % 2 === 0 ? 'silent' : 'pipeline';
      expect(await scene.outcome(3_000)).toBe('waits');
    }
  });

  test('stays undecided if it is down while the newcomer has its address by mistake', async () => {
    const scene = new Scene({ at: 'CONNECTION_LOST', state: 'silent' });
    expect(await scene.outcome(60_000)).toBe('waits');
  });

  test('stays undecided without a leader; under a C dqlite leader, only the address decides', async () => {
    expect(await new Scene({ at: 9n, state: 'TIMEOUT' }).outcome(60_000)).toBe('waits');
    expect(await new Scene({ at: 9n, state: 'NOT_SUPPORTED' }).outcome(6_000)).toBe('gone');
  });

  test('is judged only by the address if it is a spare, since leaders have no contact with spares', async () => {
    const spare: Member = { ...former, role: 'spare' };
    expect(await new Scene({ at: 9n, state: 'silent' }).outcome(6_000, spare)).toBe('gone');
  });
});
