import { describe, expect, test } from 'vitest';
import { FLAG_TERMS, LIMITS } from '../../common/base/index.ts';
import { checkedOptions, refuseCleartext } from './check-options.ts';

const PLACE = { dir: 'data', address: '127.0.0.1:9001' };

/** As from JavaScript, where nothing has checked the types. */
function check(options: unknown): void {
  Reflect.apply(checkedOptions, undefined, [options]);
}

describe('addresses to which nobody can connect', () => {
  test.each(['0.0.0.0:9001', '[::]:9001', '[0:0::0]:9001', '[::ffff:0.0.0.0]:9001', '127.0.0.1:0'])(
    '%s is refused, also with insecure',
    (address) => {
      const error = { code: 'BAD_ADDRESS', message: expect.stringContaining(address) };
      const thrown = expect.objectContaining(error);
      expect(() => check({ ...PLACE, address, insecure: true })).toThrow(thrown);
      expect(() => check({ ...PLACE, join: [address] })).toThrow(thrown);
    },
  );

  test('a node may listen on all addresses of its host', () => {
    check({ ...PLACE, bind: '0.0.0.0:9001', insecure: true });
  });

  test('localhost counts as loopback in any letter case', () => {
    check({ ...PLACE, address: 'LocalHost:9001' });
  });

  test('listening on all addresses needs certificates or the option insecure', () => {
    const bind = '0.0.0.0:9001';
    const thrown = expect.objectContaining({ code: 'INSECURE' });
    expect(() => check({ ...PLACE, bind })).toThrow(thrown);
    expect(() => check({ ...PLACE, bind, tls: undefined, insecure: false })).toThrow(thrown);
    check({ ...PLACE, bind, tls: { cert: 'c', key: new Uint8Array(1) } });
  });
});

test('an election timeout that is too short for leases is refused', () => {
  const thrown = expect.objectContaining({ code: 'OPTIONS' });
  const { electionTimeoutMinMs } = LIMITS;
  const wrong = { ...PLACE, electionTimeoutMs: electionTimeoutMinMs - 1, heartbeatMs: 10 };
  expect(() => check(wrong)).toThrow(thrown);
  check({ ...wrong, electionTimeoutMs: electionTimeoutMinMs });
});

describe('options from JavaScript', () => {
  test.each<[object, string]>([
    [
      { join: '127.0.0.1:9002' },
      `join must be an array of addresses: ['HOST:PORT'], not "127.0.0.1:9002"`,
    ],
    [{ join: [9002] }, 'join must be an array of addresses'],
    [{ id: 5 }, 'id must be a bigint from 1n to 2n ** 64n - 1n, not 5'],
    [{ id: 0n }, 'id must be a bigint'],
    [{ address: undefined }, "address must be a string of the form 'HOST:PORT', not undefined"],
    [{ dir: '' }, 'dir must be a non-empty string'],
    [{ start: 'Wait' }, "start must be 'auto' or 'wait'"],
    [
      { electionTimeoutMs: '800' },
      'electionTimeoutMs must be a whole number, 1 or more, not "800"',
    ],
    [{ heartbeatMs: Number.NaN }, 'heartbeatMs must be a whole number'],
    [{ weight: 1.5 }, 'weight must be a whole number'],
    [{ roles: 'automatic' }, "roles must be 'manual' or { voters, standbys }"],
    [
      { roles: { standBys: 3 } },
      'there is no option roles.standBys; the valid options are voters, standbys',
    ],
    [{ limits: { transactionBytes: -5 } }, 'limits.transactionBytes must be a whole number'],
    [{ limits: { transactionByte: 5 } }, 'there is no option limits.transactionByte'],
    [{ limits: { gateBytes: undefined } }, 'limits.gateBytes must be a whole number'],
    [{ snapshot: 100 }, 'snapshot must be { threshold, trailing }, not 100'],
    [{ tls: true }, 'tls must be { cert, key, ca }, not of type boolean'],
    [{ tls: 'SECRET' }, 'tls must be { cert, key, ca }, not a string'],
    [{ tls: { cert: 'c', key: ['SECRET'] } }, 'as a string or a Buffer, not an array'],
    [{ tls: { cert: 'c' } }, 'the option tls.key is missing: it must be PEM data'],
    [{ tls: { cert: 'c', key: '' } }, 'tls.key must be PEM'],
    [{ tls: { cert: 'c', key: 'k', pfx: 'p' } }, 'there is no option tls.pfx'],
    [{ thread: false }, 'there is no option thread; the valid options are dir, address'],
    [{ toString: 1 }, 'there is no option toString'],
    [{ signal: {} }, 'signal must be an AbortSignal'],
    [{ log: console }, 'log must be a function'],
  ])('%o is refused: %s', (wrong, message) => {
    const thrown = { code: 'INVALID_ARGUMENT', message: expect.stringContaining(message) };
    expect(() => check({ ...PLACE, ...wrong })).toThrow(expect.objectContaining(thrown));
  });

  test('values other than objects, or without the directory, are refused too', () => {
    const thrown = expect.objectContaining({ code: 'INVALID_ARGUMENT' });
    for (const options of [undefined, null, 'data', [], { address: '127.0.0.1:9001' }]) {
      expect(() => check(options)).toThrow(thrown);
    }
  });

  test('a temporary node has other options, and the error says so', () => {
    const message = 'does not support the option dir; its options are temporary, address';
    expect(() => check({ ...PLACE, temporary: true })).toThrow(message);
    expect(() => check({ temporary: 'yes' })).toThrow('the option dir is missing');
    expect(() => check({ ...PLACE, temporary: 'yes' })).toThrow('temporary must be true or false');
    check({ temporary: true, dir: undefined, readers: undefined });
  });

  test.each([false, undefined])('temporary: %s is an ordinary node', (temporary) => {
    check({ ...PLACE, temporary, readers: 3 });
  });

  test('undefined options count as missing', () => {
    check({ ...PLACE, id: undefined, join: undefined, snapshot: { threshold: undefined } });
  });
});

describe('backups', () => {
  test('are not sent unencrypted over a network, unless that is permitted explicitly', () => {
    const thrown = expect.objectContaining({ code: 'INSECURE' });
    expect(() => refuseCleartext(new URL('http://minio:9000'), FLAG_TERMS)).toThrow(thrown);
    for (const url of ['https://minio', 'http://127.0.0.1:9000', 'http://[::1]:9000']) {
      refuseCleartext(new URL(url), FLAG_TERMS);
    }
    refuseCleartext(new URL('http://minio:9000'), FLAG_TERMS, true);
  });

  test('are not kept in the data directory', () => {
    const backup = { everyMs: 60_000, to: 'data/backups' };
    expect(() => check({ ...PLACE, backup })).toThrow(/another disk/);
    const dotted = { ...backup, to: 'data/..backups' };
    expect(() => check({ ...PLACE, backup: dotted })).toThrow(/another disk/);
    check({ ...PLACE, backup: { ...backup, to: 'data-backups' } });
    check({ ...PLACE, backup: { ...backup, to: 'data/..' } });
    check({ ...PLACE, backup: { ...backup, to: 's3://bucket/data' } });
  });

  test('unknown options are named, without secrets', () => {
    const backup = { everyMs: 60_000, to: 'backups' };
    const wrong = [
      { everyMs: 5 },
      { everyMs: '1h' },
      { keep: 0 },
      { keep: '30' },
      { keep: '0d' },
      { everyMs: 'auto', log: false },
      { bucket: 'x' },
      { s3: { key: 'x' } },
    ];
    for (const each of wrong) {
      expect(() => check({ ...PLACE, backup: { ...backup, ...each } })).toThrow(/backup\./);
    }
    check({ ...PLACE, backup: { ...backup, everyMs: 'auto', keep: '30d' } });
    const s3 = { secretAccessKey: ['hidden'] };
    expect(() => check({ ...PLACE, backup: { ...backup, s3 } })).not.toThrow(/hidden/);
    expect(() => check({ ...PLACE, backup: { ...backup, s3 } })).toThrow(/an array/);
  });
});
