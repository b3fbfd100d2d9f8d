import { describe, expect, it } from 'vitest';
import { QuorateError } from '../../../src/common/base/index.ts';
import { statementTooLong } from '../../../src/core/machine/statement/failure.ts';
import { complaint } from '../cluster/log-judge.ts';
import { parseOptions } from '../options.ts';
import { Answers } from './answers.ts';
import { Ledger } from './ledger.ts';

describe('the ledger', () => {
  function written(): Ledger {
    const ledger = new Ledger();
    ledger.acknowledge(1, 0);
    ledger.fail(2, new QuorateError('LEADERSHIP_LOST', 'x', { outcome: 'rolled-back' }));
    ledger.fail(3, new QuorateError('OUTCOME_UNKNOWN', 'x', { outcome: 'unknown' }));
    return ledger;
  }

  it.each([
    { stored: [1], findings: [] },
    { stored: [1, 3], findings: [] },
    { stored: [3], findings: ['lost write: 1 was acknowledged and is gone'] },
    {
      stored: [1, 2],
      findings: expect.arrayContaining([expect.stringContaining('wrong outcome: 2')]),
    },
    { stored: [1, 4], findings: ['4 is stored and nobody was told so'] },
  ])('judges that $stored are stored', ({ stored, findings }) => {
    expect(written().check(new Set(stored))).toEqual(findings);
  });

  it('counts an error that faults do not explain as an anomaly', () => {
    const ledger = written();
    expect(ledger.anomalies).toEqual([]);
    ledger.count(new QuorateError('SQLITE_CORRUPT', 'the image is malformed'));
    ledger.count(new TypeError('undefined is no function'));
    expect(ledger.anomalies).toHaveLength(2);
  });

  it('excuses errors that come only from a C dqlite leader that has not applied its log', () => {
    const early = new QuorateError('SQLITE_ERROR', 'no such table: pulse');
    const ours = new QuorateError('SQLITE_ERROR', 'no such table: pulse', {
      outcome: 'rolled-back',
    });
    const mixed = new Ledger({ withCNodes: true });
    mixed.count(early);
    expect(mixed.anomalies).toEqual([]);
    mixed.count(ours);
    const pure = new Ledger();
    pure.count(early);
    expect([mixed.anomalies.length, pure.anomalies.length]).toEqual([1, 1]);
  });

  it('does not excuse a statement that took too long', () => {
    const ledger = new Ledger();
    const { code, message } = statementTooLong(400);
    ledger.count(new QuorateError(code, message));
    expect(ledger.anomalies).toEqual([expect.stringContaining(message)]);
  });

  it('finds when the first write that began after a moment was acknowledged', () => {
    const ledger = new Ledger();
    ledger.acknowledge(1, 10);
    ledger.acknowledge(2, 20);
    expect(ledger.firstAfter(15)).toBe(ledger.acknowledged.get(2)?.endedMs);
    expect(ledger.firstAfter(30)).toBeUndefined();
  });
});

describe('answers', () => {
  it('show who waited too long, between two answers or since the last one', () => {
    const answers = new Answers();
    for (const client of ['steady', 'once', 'never']) answers.expect(client, 0);
    answers.answered('once', 9_000);
    for (let ms = 0; ms <= 12_000; ms += 1_000) answers.answered('steady', ms);
    expect(answers.starved(5_000, 12_000)).toEqual([
      'once had no answer for 9.0 s',
      'never had no answer for 12.0 s',
    ]);
    expect(answers.starved(12_000, 12_000)).toEqual([]);
  });
});

it.each([
  ['{"level":"warn","message":"the leader is gone"}', undefined],
  ['{"level":"error","message":"cannot write: ENOSPC"}', undefined],
  ['{"level":"error","message":"an entry is damaged"}', 'an error in the log'],
  ['AssertionError: the commit index goes back', 'unexpected on standard error'],
  ['    at Raft.step (file:///x.js:1:1)', 'unexpected on standard error'],
  ['(node:1) Warning: an old thing is used', 'unexpected on standard error'],
  ['', undefined],
])('the log line %s', (line, expected) => {
  if (expected === undefined) expect(complaint(line)).toBeUndefined();
  else expect(complaint(line)).toContain(expected);
});

describe('options', () => {
  it('have defaults, and the random seed', () => {
    expect(parseOptions([], 7)).toMatchObject({ seed: 7, nodes: 3, cNodes: 0 });
    expect(parseOptions(['--seconds', '25'], 7).milliseconds).toBe(25_000);
    expect([...parseOptions(['--faults', 'kill, pause'], 7).faults]).toEqual(['kill', 'pause']);
    expect(parseOptions(['--faults', 'none'], 7).faults.size).toBe(0);
    expect(parseOptions([], 7)).toMatchObject({ badClients: false, diskMegabytes: 296 });
    expect(parseOptions(['--clients', 'bad'], 7)).toMatchObject({
      badClients: true,
      diskMegabytes: 512,
    });
    expect(parseOptions(['--directed', 'paused-leader'], 7).directed).toBe('paused-leader');
  });

  it('have the settings of the seed, as far as the run allows', () => {
    const settingsOf = (...args: string[]) => parseOptions(args, 7).settings;
    expect(settingsOf()).toMatchObject({ encryption: true, tls: true, threads: true });
    expect(settingsOf('--threads', 'inline').threads).toBe(false);
    expect(settingsOf('--c-nodes', '1')).toMatchObject({ encryption: true, tls: false });
    expect(settingsOf('--seed', '8').threads).toBe(false);
    expect(settingsOf('--seed', '8', '--clients', 'bad').threads).toBe(true);
  });

  it.each([
    ['--nodes', '2'],
    ['--faults', 'earthquake'],
    ['--seed', '-1'],
    ['--threads', 'some'],
    ['--c-nodes', '3'],
    ['--lie', 'white'],
    ['--faults', 'none,kill'],
    ['--clients', 'worse'],
    ['--clients', 'bad', '--c-nodes', '1'],
    ['--what'],
    ['paused-leader'],
  ])('refuse %s %s', (...args) => {
    expect(() => parseOptions(args, 7)).toThrow();
  });
});
