import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { contentOf, OnlineRun } from '../../../../test/support/machine/online-run.ts';
import { members } from '../../../../test/support/machine/world.ts';
import { ABANDONED_MS, type ComparisonQuery } from '../../../common/migration-rules/index.ts';
import { ABILITIES, SORTED_FILL } from '../../../common/wire/index.ts';
import { BatchBudget } from './batch-budget.ts';

const DROP = 'alter table t drop column a';

function table(rows: number, padding: number): string {
  return `create table t (id integer primary key, a int, b text, c text);
    with recursive n(i) as (select 1 union all select i + 1 from n limit ${rows})
    insert into t select i, i, i * 7919 % 100003, printf('%${padding}s', i) from n;`;
}

function expectPlainResult(run: OnlineRun): void {
  const expected = run.expected();
  expect([run.finish(), run.answer.message]).toEqual(['applied', undefined]);
  expect(run.read(contentOf)).toEqual({ ...expected, integrity: ['ok'] });
}

function recorded(run: OnlineRun, field: string): number {
  return Number(run.cluster.look(`select x ->> '$.online.${field}' from __quorate_schema_job`));
}

describe('after an election (ML5)', () => {
  /** Runs a migration to its end, with an election each time that the work has grown by a fifth. */
  function catchUps(run: OnlineRun) {
    // It is called for each statement that copies, checks or indexes rows.
    const spy = vi.spyOn(BatchBudget.prototype, 'spendRows');
    onTestFinished(() => spy.mockRestore());
    const work = { batches: 0, statements: 0 };
    const found: { stage: unknown; batches: number; statements: number }[] = [];
    const step = (counter: typeof work): boolean => {
      spy.mockClear();
      const outcome = run.step();
      counter.statements += spy.mock.calls.length;
      counter.batches++;
      run.compare();
      expect(outcome).toMatch(/copying|applied/);
      return outcome === 'copying';
    };
    for (let next = 20; step(work);) {
      const { stage, compare } = run.answer;
      if (work.batches < next && compare === undefined) continue;
      next = 1.2 * work.batches;
      const reached = recorded(run, 'reached');
      const again = { batches: 0, statements: 0 };
      run.changeLeader();
      do step(again);
      while (recorded(run, 'reached') < reached || (compare && !run.answer.compare));
      found.push({
        stage,
        batches: again.batches / work.batches,
        statements: again.statements / work.statements,
      });
    }
    return found;
  }

  it.each([
    ['copying', DROP, ['copying', 'comparing']],
    [
      'filling two indexes',
      'create index tb on t (b, c); create unique index ta on t (a)',
      ['copying', 'indexing', 'comparing'],
    ],
  ])('%s takes at most a fifth of the work so far to catch up', (_, migration, stages) => {
    const run = new OnlineRun(table(21_000, 80), migration);
    const found = catchUps(run);
    expect([...new Set(found.map(({ stage }) => stage))]).toEqual(stages);
    expect(
      found.filter(({ batches, statements }) => batches > 1 / 5 || statements > 1 / 5),
    ).toEqual([]);
    expect(run.read((sql) => sql.texts('pragma integrity_check'))).toEqual([['ok']]);
    run.wait(1);
    expect(run.leftovers).toEqual([]);
  });

  it('the comparison goes on with the query that it had reached', () => {
    const run = new OnlineRun(table(11_000, 1), DROP, {});
    run.finish(() => recorded(run, 'resume.compared.queries') === 1);
    const { sql } = run.answer.compare as ComparisonQuery;
    run.changeLeader();
    run.finish(() => run.answer.compare !== undefined);
    expect(run.answer.compare).toMatchObject({ sql });
    expect(sql).toContain('between 10001 and 11000');
  });

  it('a first pass gets further, even if each leader has time for only one batch', () => {
    const run = new OnlineRun(table(1_600, 900), DROP);
    run.finish(() => Number(run.answer.done) > 800);
    run.world.clock.tickMs = 1;
    for (let leaders = 0; leaders < 3; leaders++) {
      const { done } = run.answer;
      run.changeLeader();
      run.step();
      expect(run.answer.done).toBeGreaterThan(Number(done));
    }
    run.world.clock.tickMs = 0;
    run.write("update t set b = 'behind the first pass' where id = 1");
    expectPlainResult(run);
  });

  it('the batches are as large as before', () => {
    const run = new OnlineRun(table(1_600, 900), DROP);
    run.finish(() => {
      run.write('update t set a = a + 1 where id % 4 = 0');
      return recorded(run, 'resume.scale') === 4;
    });
    const rows = recorded(run, 'resume.rows');
    run.changeLeader();
    run.step();
    expect(recorded(run, 'resume.scale')).toBe(4);
    expect(recorded(run, 'resume.rows')).toBeGreaterThanOrEqual(rows);
  });
});

describe('what the next leader keeps is exact (MI17)', () => {
  /** Returns a migration whose comparison has passed, so that it cannot find a wrong row any more. */
  function ready(schema: string, migration: string, abilities = ABILITIES): OnlineRun {
    const run = new OnlineRun(schema, migration);
    run.world.send({ kind: 'members', members: [{ ...members('node-1')[0], abilities }] });
    run.finish(() => run.answer.compare !== undefined);
    const passed = "json_set(x, '$.online.resume.compared.shadows', 1)";
    run.writeInternally(`update __quorate_schema_job set x = ${passed}`);
    run.changeLeader();
    return run;
  }

  function shadowOf(run: OnlineRun): string {
    return run.leftovers.toSorted()[0];
  }

  it.each([
    ['an overflow page', "update t set c = substr(c, 1, 8999) || 'y' where id = 5"],
    ['the rows of whole leaves', 'delete from t where id between 100 and 200'],
    ['the last rows', 'delete from t where id > 250'],
    [
      'the meaning of the same bytes',
      'alter table t rename a to x; alter table t rename b to a; alter table t rename x to b',
    ],
  ])('if a write has changed %s', (_, write) => {
    const schema = `create table t (id integer primary key, a, b, c);
      with recursive n(i) as (select 1 union all select i + 1 from n limit 300)
      insert into t select i, i, -i, printf('%.*c', iif(i = 5, 9000, 200), 'x') from n`;
    const run = ready(schema, DROP);
    for (const statement of write.split(';')) run.write(statement);
    if (write.startsWith('alter')) run.cluster.control('accept-drift');
    expectPlainResult(run);
  });

  it('if a row was copied, and has then got its old value back', () => {
    const run = ready(table(1_000, 900), DROP);
    run.write("update t set c = printf('%900s', -id)");
    run.step();
    run.step();
    run.write("update t set c = printf('%900s', id)");
    run.changeLeader();
    expectPlainResult(run);
  });

  it('if a row was removed for its outdated unique value, and has then got that back', () => {
    const index = 'create unique index ta on t (a)';
    const run = ready(table(1_000, 900), index, ABILITIES & ~SORTED_FILL);
    run.write('update t set a = 2000 where id = 1000');
    run.write("update t set a = iif(id = 2, 1000, a), c = printf('%900s', -id) where id < 900");
    run.step();
    expect(run.cluster.look(`select count(*) from ${shadowOf(run)}`)).toBe(999);
    run.write('update t set a = 2 where id = 2');
    run.write('update t set a = 1000 where id = 1000');
    run.changeLeader();
    expectPlainResult(run);
  });

  it('if a leader that stores no resume point has copied a value which the row has lost again', () => {
    const run = ready(table(300, 200), DROP);
    run.writeInternally(`update ${shadowOf(run)} set b = 'meanwhile' where id = 100`);
    run.writeInternally("update __quorate_schema_job set x = json_remove(x, '$.online.resume')");
    expectPlainResult(run);
  });

  it('if VACUUM has renumbered only the rows of the copy', () => {
    const schema = `create table t (a, b, c); create index tb on t (b);
      with recursive n(i) as (select 1 union all select i + 1 from n limit 300)
      insert into t (rowid, a, b, c) select 2 * i, i, i, printf('%200s', i) from n`;
    const run = new OnlineRun(schema, DROP);
    run.write('vacuum');
    run.finish(() => run.answer.compare !== undefined);
    run.write('vacuum');
    expect(run.cluster.look(`select max(rowid) from ${shadowOf(run)}`)).toBe(300);
    expectPlainResult(run);
  });

  it('if a leader has begun to free the copy, and has left the resume point', () => {
    const run = ready(table(1_000, 900), DROP);
    run.writeInternally(`delete from ${shadowOf(run)} where id < 50`);
    expectPlainResult(run);
  });

  it('if a leader has freed a part of the journal, or all tables of the progress', () => {
    const run = new OnlineRun(table(3_000, 80), 'create index tb on t (b, c)');
    run.finish(() => run.isFilling);
    const shadow = shadowOf(run);
    run.writeInternally(`delete from ${shadow}_journal where step < 4`);
    run.changeLeader();
    const steps = recorded(run, 'resume.steps');
    run.step();
    run.finish(() => recorded(run, 'resume.steps') > steps);
    run.writeInternally(`drop table ${shadow}_journal`);
    run.writeInternally(`drop table ${shadow}_leaves`);
    const { done } = run.answer;
    run.step();
    expect(run.answer.done).toBe(done);
    expectPlainResult(run);
    run.wait(ABANDONED_MS);
    expect(run.leftovers).toEqual([]);
  });
});
