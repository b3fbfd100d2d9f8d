import { expect, test } from 'vitest';
import { answering, MEMBERS } from '../../test/support/health/answers.ts';
import { sharedSettingsOf } from '../app/node-options/flags.ts';
import type { StartOptions } from '../app/options.ts';
import { LIMITS, type Member } from '../common/base/index.ts';
import { assessCluster } from './health.ts';

/** The options of a member; undefined = it runs a release that reports no settings. */
type Options = Partial<StartOptions> | undefined;

const STANDBY: Member = { id: 4n, address: '127.0.0.1:9004', role: 'stand-by' };
const BACKUP = { everyMs: 3_600_000, to: 'backups' };

function healthOf(...all: readonly Options[]) {
  const members = [...MEMBERS, STANDBY].slice(0, all.length);
  const commits = { count: 0, totalMs: 0, boundsMs: [], counts: [] };
  const answers = members.map(({ id, address }, at) => {
    const options = all[at];
    const profile = {
      version: '1',
      startedAt: 0,
      at: 0,
      commits,
      startFlags: [],
      wantedRoles: options?.roles === 'manual' ? undefined : { voters: 3, standbys: 3 },
      sharedSettings: options && sharedSettingsOf({ dir: 'data', address, ...options }),
    };
    return answering(id, { members, profile });
  });
  return assessCluster({ members, answers: new Map(answers) });
}

function differing(...all: readonly Options[]): readonly (string | undefined)[] {
  return healthOf(...all).warnings.map((text) => /differ in (\S+):/.exec(text)?.[1]);
}

test('a voter without --accept-tokens is named, and a rolling restart can go on', () => {
  expect(healthOf({ acceptTokens: true }, { acceptTokens: true }, {})).toMatchObject({
    ok: true,
    warnings: [
      'the members differ in --accept-tokens: on at 127.0.0.1:9001, 127.0.0.1:9002; off at 127.0.0.1:9003. ' +
        'All clients with a token FAIL whenever a member without it is the leader. ' +
        'Restart members one at a time until all have the same setting',
    ],
  });
});

test.each<[Options, string[]]>([
  [{ roles: 'manual' }, ['--roles']],
  [{ roles: { voters: 5, standbys: 0 } }, ['--voters', '--standbys']],
  [{ electionTimeoutMs: 3_000, heartbeatMs: 500 }, ['--election-timeout', '--heartbeat']],
  [{ dqliteReads: 'lease' }, ['--dqlite-reads']],
  [{ limits: { databasePages: 1_000 } }, ['--database-pages']],
  [{ backup: { ...BACKUP, everyMs: 60_000, keep: 2 } }, ['--backup-every', '--keep']],
  [
    { backup: { ...BACKUP, log: false, encryptionKey: 'k' } },
    ['--backup-log', '--backup-key-file'],
  ],
])('%j on one member is reported as %j', (options, flags) => {
  expect(differing({ backup: BACKUP }, {}, options)).toEqual(flags);
});

test('periods to keep differ by their length, and not by their unit', () => {
  const backup = { ...BACKUP, everyMs: 'auto', keep: '30d' } as const;
  expect(differing({ backup }, {}, { backup: { ...backup, keep: '720h' } })).toEqual([]);
  expect(differing({ backup }, {}, { backup: BACKUP })).toEqual(['--backup-every', '--keep']);
});

test('explicit defaults, ignored limits and the options of a single host are no difference', () => {
  const defaults: Options = {
    acceptTokens: false,
    roles: { voters: 3 },
    electionTimeoutMs: 800,
    heartbeatMs: 150,
    dqliteReads: 'linearizable',
    limits: { transactionBytes: LIMITS.transactionBytes, databasePages: 2 * LIMITS.databasePages },
    backup: { ...BACKUP, keep: 24, log: true, to: '/mnt/backups' },
  };
  const host: Options = { memoryBytes: 2 ** 26, readers: 1, weight: 2, limits: { connections: 9 } };
  expect(differing({ backup: BACKUP }, defaults, host)).toEqual([]);
});

test('a member that reports no settings is not compared, but the others are', () => {
  expect(differing({ acceptTokens: true }, { acceptTokens: true }, undefined)).toEqual([]);
  expect(differing(undefined, { acceptTokens: true }, {})).toEqual(['--accept-tokens']);
});

test('a stand-by is compared only if the leader may promote it', () => {
  const tokens = { acceptTokens: true };
  expect(differing(tokens, tokens, tokens, {})).toEqual(['--accept-tokens']);
  const manual: Options = { ...tokens, roles: 'manual' };
  expect(differing(manual, manual, manual, {})).toEqual([]);
});
