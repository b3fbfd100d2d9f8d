import { describe, expect, it } from 'vitest';
import { EnginePair, one } from '../../../../test/support/engine-pair.ts';
import { SeededRandom } from '../../../common/base/index.ts';
import { emptyState } from '../../../common/migration-rules/index.ts';
import { InternalSql } from '../../engine/connections/internal-sql.ts';
import { SchemaStore } from './store.ts';

describe('mixed engine versions', () => {
  function store(): { readonly pair: EnginePair; readonly at: SchemaStore } {
    const pair = new EnginePair();
    pair.writer.privileged = true;
    const sql = new InternalSql(pair.writer);
    SchemaStore.create(sql);
    const at = new SchemaStore(sql, 'app');
    at.putState({ ...emptyState('app'), version: 3, contracts: { drop: 'a' } });
    return { pair, at };
  }

  it('an older engine ignores the keys of a newer one, and leaves them in place', () => {
    const { pair, at } = store();
    pair.write("update __quorate_schema_state set x = json_set(x, '$.later', 7)");
    expect(at.state()).toMatchObject({ version: 3, contracts: { drop: 'a' } });
    at.putState({ ...at.state(), version: 4 });
    expect(one(pair.writer, "select json_extract(x, '$.later') from __quorate_schema_state")).toBe(
      7,
    );
    expect(at.state()).toMatchObject({ version: 4, contracts: { drop: 'a' } });
  });

  it('a format that is too high is read, so code is served, and never written', () => {
    const { pair, at } = store();
    pair.write('update __quorate_schema_state set format = 9');
    expect(at.state()).toMatchObject({ version: 3 });
    const unsupported = expect.objectContaining({ code: 'FORMAT_UNSUPPORTED' });
    expect(() => at.checkFormat()).toThrow(unsupported);
    expect(() => at.putState(at.state())).toThrow(unsupported);
    expect(one(pair.writer, 'select format from __quorate_schema_state')).toBe(9);
  });
});

describe('the token of the fence', () => {
  /** Returns the first token of a new instance of SQLite and the next one, in hexadecimal digits. */
  function tokens(seed: number): string[] {
    const { writer } = new EnginePair({ random: new SeededRandom(seed) });
    writer.privileged = true;
    const sql = new InternalSql(writer);
    const query = "select hex(token) from __quorate_schema_fence where typeof(token) = 'blob'";
    SchemaStore.create(sql);
    const first = String(one(writer, query));
    SchemaStore.touch(sql);
    return [first, String(one(writer, query))];
  }

  it('is a blob with the mark that all releases look for, and 16 more bytes', () => {
    const mark = Buffer.from('QUORATE FENCE 1\0').toString('hex');
    for (const token of tokens(1)) expect(token).toMatch(new RegExp(`^${mark}[0-9a-f]{32}$`, 'i'));
  });

  it('differs with each change and in each instance of SQLite (M16)', () => {
    expect(new Set([...tokens(1), ...tokens(2)]).size).toBe(4);
  });
});
