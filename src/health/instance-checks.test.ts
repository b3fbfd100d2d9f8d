import { expect, test } from 'vitest';
import { notReady, type Readiness, SERVING } from '../common/base/index.ts';
import { type CheckName, InstanceChecks } from './instance-checks.ts';

class Instance {
  state = SERVING;
  nowMs = 0;
  readonly logged: string[] = [];
  readonly #checks = new InstanceChecks(
    {
      readiness: async () => this.state,
      whyUnavailable: async () => 'another voter is ready',
      logger: (level, message) => void this.logged.push(`${level}: ${message}`),
    },
    { now: () => this.nowMs },
  );

  async ask(name: CheckName, maySeeReason: boolean): Promise<string> {
    const { status, text } = await this.#checks.answer(name, async () => maySeeReason);
    return `${status} ${text.trim()}`;
  }
}

const OK = '200 ok';

test.for<[Readiness, string[]]>([
  [SERVING, [OK, OK, OK, OK]],
  [{ state: 'waiting', reason: 'old' }, [OK, OK, '503 old', '503 old']],
  [notReady('failed'), [OK, '503 failed', '503 failed', '503 failed']],
  [{ ...SERVING, unhealthy: 'full' }, [OK, '503 full', OK, '503 another voter is ready']],
])('the answers of an instance that is %j', async ([readiness, expected]) => {
  const instance = new Instance();
  instance.state = readiness;
  const names = ['healthz', 'readyz', 'serving', 'available'] as const;
  expect(await Promise.all(names.map((name) => instance.ask(name, true)))).toEqual(expected);
});

test('a reason that is withheld goes to the log, without flooding it', async () => {
  const instance = new Instance();
  for (const [nowMs, reason] of [
    [0, 'starting'],
    [1_000, 'row 1'],
    [11_000, 'row 2'],
    [60_000, 'row 2'],
  ] as const) {
    instance.nowMs = nowMs;
    instance.state = notReady(reason);
    expect(await instance.ask('readyz', false)).toBe(
      '503 not ready; see the log, or send a token for the reason',
    );
  }
  instance.state = SERVING;
  for (let i = 0; i < 2; i++) expect(await instance.ask('readyz', false)).toBe(OK);
  expect(instance.logged).toEqual([
    'warn: the health check /readyz fails: starting',
    'warn: the health check /readyz fails: row 2',
    'info: the health check /readyz passes again',
  ]);
});
