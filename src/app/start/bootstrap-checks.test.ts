import { describe, expect, test } from 'vitest';
import type { NodeStatusReport } from '../../client/index.ts';
import { QuorateError } from '../../common/base/index.ts';
import { checkNotJoining, probeServer } from './bootstrap-checks.ts';

const [second, third] = ['127.0.0.1:9002', '127.0.0.1:9003'];

describe('a node with a cluster of its own that is to join others', () => {
  const lone = { directory: 'data/1', address: '127.0.0.1:9001', isIntended: false };
  const member = { address: second, state: 'member' } as const;
  const waits = { address: second, state: 'alone' } as const;
  const silent = { address: third, state: 'silent' } as const;

  test('continues if they wait to join a cluster', () => {
    checkNotJoining(lone, [waits]);
    checkNotJoining({ ...lone, isIntended: true }, [waits, silent]);
    checkNotJoining({ ...lone, isIntended: true }, [silent]);
  });

  test('is refused if they have or may have another cluster, and keeps its data', () => {
    const refused = (text: RegExp) =>
      expect.objectContaining({
        code: 'ALREADY_BOOTSTRAPPED',
        message: expect.stringMatching(text),
      });
    const other =
      /127\.0\.0\.1:9002 belongs to a different cluster.*Nothing was changed.*do not delete the directory/;
    expect(() => checkNotJoining(lone, [member, silent])).toThrow(refused(other));
    expect(() => checkNotJoining({ ...lone, isIntended: true }, [member])).toThrow(refused(other));
    const unclear = /it is not known whether.*--peers.*do not delete the directory/;
    expect(() => checkNotJoining(lone, [waits, silent])).toThrow(refused(unclear));
  });
});

describe('the state of a server', () => {
  const member = { id: 1n, address: second, role: 'voter' } as const;
  const none = { leader: async () => undefined };

  test('a member knows members or a leader, and a waiting node knows neither', async () => {
    const look = (members: readonly (typeof member)[], leader?: typeof member) =>
      probeServer(
        { ...none, status: async () => ({ members, leader }) as unknown as NodeStatusReport },
        second,
        10,
      );
    expect(await look([member])).toBe('member');
    expect(await look([], member)).toBe('member');
    expect(await look([])).toBe('alone');
  });

  test('a C node does not report its state, but its leader is found', async () => {
    const status = async () => {
      throw new QuorateError('NOT_SUPPORTED', 'a C node');
    };
    expect(await probeServer({ status, leader: async () => member }, second, 10)).toBe('member');
    expect(await probeServer({ status, ...none }, second, 10)).toBe('silent');
  });

  test('a server counts as silent if it does not answer', async () => {
    const status = async () => {
      throw new QuorateError('TIMEOUT', 'no answer');
    };
    expect(await probeServer({ status, leader: async () => member }, second, 10)).toBe('silent');
  });
});
