import { expect, onTestFinished, test, vi } from 'vitest';
import { TestPort } from '../../test/support/http/port.ts';

test.each(['lease', undefined] as const)(
  'with consistency %s, requests run on a Database with that default',
  async (consistency) => {
    const port = await TestPort.open('127.0.0.1:0', { consistency });
    onTestFinished(() => port.close());
    const opened = vi.spyOn(port.client, 'database');
    const [, , read] = await port.run(
      'create table item (name)',
      "insert into item values ('lamp')",
      'select name from item',
    );
    expect(read.rows).toEqual([[{ type: 'text', value: 'lamp' }]]);
    const { json } = await port.post('/', { statements: ['select name from item'] });
    expect(json[0].results.rows).toEqual([['lamp']]);
    expect(opened.mock.calls.map(([, defaults]) => defaults)).toEqual([
      { consistency },
      { consistency },
    ]);
  },
);
