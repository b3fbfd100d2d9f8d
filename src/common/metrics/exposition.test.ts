import { describe, expect, test } from 'vitest';
import { parseExposition } from '../../../test/support/exposition-parser.ts';
import { measured } from '../../../test/support/metrics/measured.ts';
import { exposition, formatFor } from './exposition.ts';
import { DATABASES_SHOWN, nodeMetrics } from './families.ts';
import type { DatabaseMeasurements, NodeMeasurements } from './public.ts';

const database = (name: string, bytes = 1): DatabaseMeasurements => ({
  name,
  bytes,
  transactions: 0,
});

describe.each(['prometheus', 'openmetrics'] as const)('%s', (format) => {
  const parse = (more: Partial<NodeMeasurements> = {}) =>
    parseExposition(exposition(nodeMetrics(measured(more)), format), format);
  const valuesOf = (name: string, more: Partial<NodeMeasurements> = {}) =>
    parse(more)
      .get(name)
      ?.samples.map(({ value }) => value);

  test('replicas with the same address share a series, which shows the worst', () => {
    const { raft } = measured();
    const replicas = [
      { address: 'r:9001', state: 'following', lag: 9 },
      { address: 'r:9001', state: 'slow', lag: 2 },
    ] as const;
    const more = { raft: raft && { ...raft, replicas } };
    expect(valuesOf('quorate_replica_lag_entries', more)).toEqual([9]);
    expect(valuesOf('quorate_replica_slow', more)).toEqual([1]);
  });

  test('relayed connections are counted at both ends, from 0', () => {
    const more = { relays: { passedOn: 2, served: 1 } };
    expect(valuesOf('quorate_relay_connections', more)).toEqual([2]);
    expect(valuesOf('quorate_relayed_clients', more)).toEqual([1]);
    expect(valuesOf('quorate_relayed_clients')).toEqual([0]);
  });

  test('a strict reader accepts it', () => {
    expect(valuesOf('quorate_member_reachable')).toEqual([0]);
    const backupAt = Date.parse('2026-12-20T14:00:07Z') / 1_000;
    expect(valuesOf('quorate_last_backup_time_seconds')).toEqual([backupAt]);
    expect(valuesOf('quorate_commit_time_ahead_seconds', { commitAheadMs: 60_000 })).toEqual([60]);
    expect(valuesOf('quorate_backup_lag_seconds')).toEqual([4.5]);
    expect(valuesOf('quorate_backup_log_time_seconds')).toEqual([1_797_775_500]);
    const commits = parse().get('quorate_commit_duration_seconds')?.samples ?? [];
    const least = commits.find(({ labels }) => labels.get('le') === '0.0001');
    expect(least?.value).toBe(2);
    expect(commits.at(-1)).toMatchObject({ value: 5 });
  });

  test('special characters in names that users choose are escaped', () => {
    const names = ['it\'s "so"', 'two\nlines', 'back\\slash', '\\n', '{a="b"} 1', 'Käse 🧀'];
    const databases = names.map((name) => database(name));
    const { samples } = parse({ databases }).get('quorate_database_bytes') ?? { samples: [] };
    expect(samples.map(({ labels }) => labels.get('database'))).toEqual(names);
  });

  test('a thousand databases do not make a thousand series', () => {
    const databases = Array.from({ length: 1_000 }, (_, i) => database(`d${i}`, i));
    const { samples } = parse({ databases }).get('quorate_database_bytes') ?? { samples: [] };
    expect(samples).toHaveLength(DATABASES_SHOWN);
    expect(samples[0].labels.get('database')).toBe('d999');
    expect(valuesOf('quorate_databases', { databases })).toEqual([1_000]);
  });

  test('a starting node reports only what it knows', () => {
    const families = parse({ state: 'starting', raft: undefined, log: undefined, databases: [] });
    expect(families.has('quorate_has_leader')).toBe(false);
    expect(families.has('quorate_data_bytes')).toBe(false);
    expect(families.get('quorate_work_done_ratio')?.samples).toMatchObject([{ value: 0.25 }]);
  });
});

test('OpenMetrics is sent only to clients that ask for it', () => {
  const prometheus =
    'application/openmetrics-text;version=1.0.0;escaping=allow-utf-8;q=0.5,text/plain;version=0.0.4;q=0.4,*/*;q=0.1';
  expect(formatFor(prometheus)).toBe('openmetrics');
  expect(formatFor('text/plain;version=0.0.4;q=0.5,*/*;q=0.1')).toBe('prometheus');
  expect(formatFor('application/openmetrics-text;q=0,text/plain')).toBe('prometheus');
  expect(formatFor('')).toBe('prometheus');
});
