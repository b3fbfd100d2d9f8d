import { expect, test } from 'vitest';
import type { Cluster, StatusReport } from '../../client/index.ts';
import { QuorateError, type Role } from '../../common/base/index.ts';
import { isPromotionDue, memberCopyReadiness } from './due-promotion.ts';

const SPARE = { id: 3n, memberRole: 'spare' } as StatusReport;

function clusterWith(status: () => Promise<unknown>): Cluster {
  return { leader: async () => ({ address: 'a:1' }), status } as unknown as Cluster;
}

/** Three voters, whose leader lists the fourth member as `own`. Without `standbys`, roles are manual. */
function listing(own: Role, standbys?: number): Cluster {
  const members = ['voter', 'voter', 'voter', own].map((role, i) => ({ id: BigInt(i), role }));
  const wantedRoles = standbys === undefined ? undefined : { voters: 3, standbys };
  return clusterWith(async () => ({ members, profile: { startFlags: [], wantedRoles } }));
}

test('a spare waits for a role that is vacant or already its own, for a limited time', async () => {
  expect(await isPromotionDue(listing('spare', 1), SPARE, 0)).toBe(true);
  expect(await isPromotionDue(listing('stand-by', 1), SPARE, 0)).toBe(true);
  expect(await isPromotionDue(listing('spare', 1), SPARE, 10_000)).toBe(false);
});

test('db.local waits for the data of a member, but not for that of a spare without a role', async () => {
  const stateOf = async (cluster: Cluster, own: StatusReport, isDetached: boolean) =>
    (await memberCopyReadiness(cluster, own, isDetached)).state;
  const standBy = { ...SPARE, memberRole: 'stand-by' } as const;
  expect(await stateOf(listing('spare', 1), SPARE, true)).toBe('not-ready');
  expect(await stateOf(listing('stand-by', 1), standBy, true)).toBe('not-ready');
  expect(await stateOf(listing('stand-by', 1), standBy, false)).toBe('serving');
  expect(await stateOf(listing('spare', 0), SPARE, true)).toBe('serving');
});

test('a spare that may stay one does not wait', async () => {
  const ledByC = clusterWith(() => Promise.reject(new QuorateError('NOT_SUPPORTED', 'no status')));
  for (const cluster of [listing('spare', 0), listing('spare'), ledByC]) {
    expect(await isPromotionDue(cluster, SPARE, 0)).toBe(false);
  }
});
