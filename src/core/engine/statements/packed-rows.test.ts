import { expect, test } from 'vitest';
import { EnginePair, rows } from '../../../../test/support/engine-pair.ts';
import { must, pad8, utf8 } from '../../../common/base/index.ts';
import { COLUMN_TYPE } from '../index.ts';

/** A row of one text and one integer. */
function packed(text: Uint8Array, integer: number): Uint8Array {
  const row = new Uint8Array(24 + pad8(text.length) + 16);
  const view = new DataView(row.buffer);
  view.setUint32(0, 2, true);
  view.setUint32(8, COLUMN_TYPE.text, true);
  view.setUint32(16, text.length, true);
  row.set(text, 24);
  view.setUint32(row.length - 16, COLUMN_TYPE.integer, true);
  view.setUint32(row.length - 8, integer, true);
  return row;
}

test.each([0, 4000, 8000])(
  'rows arrive as they are when the memory of SQLite grows while one is bound: %i',
  (first) => {
    const k = new EnginePair();
    k.write('create table t(n, x, size)');
    const sizes = Array.from({ length: 300 }, (_, i) => 10_000 + ((first + 7919 * i) % 17_000));
    const bytes = Buffer.concat(sizes.map((size) => packed(utf8('ä'.repeat(size)), size)));
    const statement = must(k.writer.prepare('insert into t(x, size) values(?, ?)'));
    k.writer.execute('begin');
    const run = statement.runRows({ bytes, offset: 0, count: sizes.length, add: () => undefined });
    expect(run).toMatchObject({ count: sizes.length, offset: bytes.length, error: undefined });
    k.writer.execute('commit');
    expect(rows(k.writer, 'select length(x), size from t')).toEqual(
      sizes.map((size) => [size, size]),
    );
    statement.release();
    k.end();
  },
);
