import { expect, test, vi } from 'vitest';
import { onSqlThread, World } from '../../../../test/support/machine/world.ts';

function ready() {
  const world = new World();
  world.lead();
  world.run('create table t(x)');
  const run = (sql: string): string => {
    const request = world.submit({
      action: 'script',
      sql,
      parameters: { kind: 'positional', values: [] },
      rows: 'drop',
    });
    return world.code(request);
  };
  return { world, run };
}

test('a script takes work in proportion to its length, whatever letters it has', () => {
  const { world, run } = ready();
  const script = "insert into t values('Zoë');\n".repeat(2000);
  const decode = vi.spyOn(TextDecoder.prototype, 'decode');
  expect(run(script)).toBe('done');
  const bytes = decode.mock.calls.reduce((sum, [text]) => sum + (text?.byteLength ?? 0), 0);
  decode.mockRestore();
  expect(bytes).toBeLessThan(10 * script.length);
  expect(world.rows(onSqlThread('select count(*), 0 from t'))).toEqual([[2000, 0]]);
});

test.each([0, 5000])(
  'each statement of a script is found behind letters of any length (%i)',
  (more) => {
    const { world, run } = ready();
    const texts = ['é', '€', '😀', '\ud83d', '-- ; é'];
    const insert = texts.map((text) => `insert into t values('${text}');`).join(' /* ü😀 */ ');
    const rest = 'insert into t values(1);'.repeat(more / 20);
    expect(
      run(`${insert} begin; ${insert} commit; ${insert} begin; ${insert} rollback; ${rest}`),
    ).toBe('done');
    const found = world.rows(onSqlThread('select count(*), 0 from t where typeof(x) = ?'), [
      'text',
    ]);
    expect(found).toEqual([[3 * texts.length, 0]]);
  },
);
